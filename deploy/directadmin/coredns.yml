# A cluster of three nodes for DirectAdmin, any of which may be down, and a CoreDNS beside two of them.
# Here everything runs on one machine, to try it.  See docs/guides/directadmin.md.
name: dns-node-coredns

x-node: &node
  image: dns-node
  pull_policy: never
  restart: unless-stopped
  # In one volume the nodes find each other; on several machines they join by tokens.
  volumes: ["data:/var/lib/dns-node"]
  configs: [{source: dns-node, target: /etc/dns-node/dns-config.json}]

x-coredns: &coredns
  image: coredns/coredns:1.15.0
  restart: unless-stopped
  command: [-conf, /etc/Corefile]
  configs: [{source: corefile, target: /etc/Corefile}]

services:
  node-0:
    <<: *node
    # Only one service builds the image: parallel builds of one name can fail.
    build: {context: ../.., dockerfile: deploy/docker/Dockerfile, target: dns-node}
    environment: {DNS_NODE_ID: "0"}
    ports: ["2222:2222"]
    volumes: ["data:/var/lib/dns-node", "fed-a:/var/lib/fed"]

  node-1:
    <<: *node
    environment: {DNS_NODE_ID: "1"}
    ports: ["2223:2222"]
    volumes: ["data:/var/lib/dns-node", "fed-b:/var/lib/fed"]

  node-2:
    <<: *node
    environment: {DNS_NODE_ID: "2"}
    ports: ["2224:2222"]

  coredns-a:
    <<: *coredns
    depends_on: [node-0]
    ports: ["5301:53/udp", "5301:53/tcp"]
    volumes: ["fed-a:/var/lib/fed:ro"]

  coredns-b:
    <<: *coredns
    depends_on: [node-1]
    ports: ["5302:53/udp", "5302:53/tcp"]
    volumes: ["fed-b:/var/lib/fed:ro"]

configs:
  dns-node:
    content: |
      {
        "data_dir": "/var/lib/dns-node/node-{id}",
        "nodes": {
          "0": {
            "raft_loc": "node-0:4321",
            "query_loc": "0.0.0.0:10053",
            "directadmin_loc": "0.0.0.0:2222"
          },
          "1": {
            "raft_loc": "node-1:4321",
            "query_loc": "0.0.0.0:10053",
            "directadmin_loc": "0.0.0.0:2222"
          },
          "2": {
            "raft_loc": "node-2:4321",
            "query_loc": "0.0.0.0:10053",
            "directadmin_loc": "0.0.0.0:2222"
          }
        },
        "backends": {
          "directory": "/var/lib/fed",
          "servers": [
            {"name": "a", "type": "coredns", "node": "0", "host": "coredns-a", "port": 53},
            {"name": "b", "type": "coredns", "node": "1", "host": "coredns-b", "port": 53}
          ]
        }
      }
  corefile:
    content: |
      . {
        auto {
          directory /var/lib/fed ^(.*)\.zone$$ {1}
          reload 5s
        }
        errors
      }

volumes:
  data:
  fed-a:
  fed-b:
