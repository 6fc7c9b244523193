# One DNS server for DirectAdmin: dns-node takes the zones at port 2222, and BIND serves them.
# Start it on each of your DNS servers; they don't know each other.  See docs/guides/directadmin.md.
name: dns-node-bind

x-image: &image
  image: dns-node-bind
  pull_policy: never
  restart: unless-stopped

services:
  dns-node:
    <<: *image
    # Only one service builds the image: parallel builds of one name can fail.
    build: {context: ../.., dockerfile: deploy/docker/Dockerfile, target: with-bind}
    ports: ["2222:2222"]
    volumes: ["data:/var/lib/dns-node", "fed:/var/lib/fed"]
    configs: [{source: dns-node, target: /etc/dns-node/dns-config.json}]

  # This ends and starts again until dns-node has written the list of zones for the first time.
  bind:
    <<: *image
    depends_on: [dns-node]
    user: root
    entrypoint: ["named", "-g", "-u", "bind", "-c", "/etc/named.conf"]
    healthcheck: {test: [CMD, rndc, status], start_period: 30s}
    ports: ["53:53/udp", "53:53/tcp"]
    volumes: ["fed:/var/lib/fed:ro"]
    configs: [{source: bind, target: /etc/named.conf}]

configs:
  dns-node:
    content: |
      {
        "data_dir": "/var/lib/dns-node/node-{id}",
        "nodes": {
          "0": {
            "raft_loc": "127.0.0.1:4321",
            "query_loc": "127.0.0.1:10053",
            "directadmin_loc": "0.0.0.0:2222"
          }
        },
        "backends": {
          "directory": "/var/lib/fed",
          "rndc": ["rndc", "-s", "bind", "-k", "/etc/bind/rndc.key"],
          "servers": [{"name": "bind", "type": "bind", "node": "0", "host": "bind", "port": 53}]
        }
      }
  bind:
    content: |
      include "/etc/bind/rndc.key";
      controls { inet * port 953 allow { any; } keys { "rndc-key"; }; };
      options {
        directory "/var/cache/bind";
        listen-on { any; };
        listen-on-v6 { any; };
        recursion no;
        allow-transfer { none; };
      };
      include "/var/lib/fed/bind/zones.conf";

volumes:
  data:
  fed:
