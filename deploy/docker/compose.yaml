# dns-node from one container to many.  Choose a profile:
#
#   docker-compose --profile standalone up                              one node
#   docker-compose --profile distributed up --scale dns-worker=5        three voters, five edges
#   docker-compose --profile hybrid up --scale cached-worker=5          the same, with a shared cache
#   docker-compose --profile ha up                                      two sites and a witness
#
# DNS is at port 53 and the page at port 8080 of 127.0.0.1; ADDRESS=0.0.0.0 lets others in.  See
# docs/guides/containers.md.
name: dns-node

# The balancer tells the edges who the client is, and they trust only its address in this network.
# If the subnet is already in use on your machine or in your LAN, change all three values.
x-balancer-address: &balancer-address 172.16.213.254
networks:
  balancing:
    internal: true
    ipam:
      config: [{subnet: &balancing-subnet 172.16.213.0/24, ip_range: 172.16.213.0/25}]

# Only one service of each profile builds the image: parallel builds of one name can fail.
x-build: &build {context: ../.., dockerfile: deploy/docker/Dockerfile, target: dns-node}

# While only this machine reaches the ports, the nodes resolve names for it without being told to.
x-published: &published
  DNS_NODE_PUBLISHED_AT: "${ADDRESS:-127.0.0.1}"

x-node: &node
  image: dns-node
  pull_policy: never
  healthcheck: {test: [CMD, dns-node, health], start_period: 30s} # an OCI image has none
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  sysctls: {net.ipv4.ip_unprivileged_port_start: 0} # Docker does this by itself, Podman does not

x-ports: &ports
  - "${ADDRESS:-127.0.0.1}:53:53/udp"
  - "${ADDRESS:-127.0.0.1}:53:53/tcp"
  - "${ADDRESS:-127.0.0.1}:8080:8080"

# The voters share a volume: there they find the founding secret, which the first one makes.
x-voter: &voter
  <<: *node
  profiles: [distributed, hybrid]
  volumes: ["voters:/var/lib/dns-node"]
  configs: [{source: voters, target: /etc/dns-node/dns-config.json}]
  networks: {default: {aliases: [voters]}}

x-site: &site
  <<: *node
  profiles: [ha]
  volumes: ["sites:/var/lib/dns-node"]
  configs: [{source: sites, target: /etc/dns-node/dns-config.json}]

# An edge is told where to join, and nothing else about the cluster.
x-worker: &worker
  <<: *node
  profiles: [distributed]
  depends_on: {edge-token: {condition: service_completed_successfully}}
  ports: ["127.0.0.1:10053-10152:53/udp"]
  networks: {default: {}, balancing: {aliases: [edges]}}
  volumes: ["edge-token:/run/edge-token:ro"]
  environment: &worker-environment
    <<: *published
    # The path of the data directory depends on these two being empty.
    DNS_NODE_ID: ""
    DNS_NODE_CONFIG: ""
    DNS_NODE_JOIN_FILE: /run/edge-token/join
    DNS_NODE_QUERY_LOC: 0.0.0.0:53
    DNS_NODE_ACCESS_RECURSION_DEFAULT: 127.0.0.0/8,::1
    DNS_NODE_ACCESS_PROXY: *balancer-address
    DNS_NODE_WORKERS: "1"
    DNS_NODE_LEAVE_ON_STOP: "true"

services:
  dns-node:
    <<: *node
    build: *build
    profiles: [standalone]
    ports: *ports
    volumes: ["standalone:/var/lib/dns-node"]
    environment: *published

  voter-0:
    <<: *voter
    build: *build
    ports: ["${ADDRESS:-127.0.0.1}:8080:8080"]
    environment: {<<: *published, DNS_NODE_ID: "0"}
  voter-1:
    <<: *voter
    environment: {<<: *published, DNS_NODE_ID: "1"}
  voter-2:
    <<: *voter
    environment: {<<: *published, DNS_NODE_ID: "2"}

  # Has port 53, and spreads queries over all edges that there are.
  balancer:
    image: dns-node-balancer
    pull_policy: never
    build: {context: ../.., dockerfile: deploy/docker/Dockerfile, target: balancer}
    profiles: [distributed, hybrid]
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    sysctls: {net.ipv4.ip_unprivileged_port_start: 0}
    ports: ["${ADDRESS:-127.0.0.1}:53:53/udp", "${ADDRESS:-127.0.0.1}:53:53/tcp"]
    networks: {default: {}, balancing: {ipv4_address: *balancer-address}}
    environment: {EDGES_SUBNET: *balancing-subnet}
    init: true # as process 1, dnsdist would ignore SIGTERM
    entrypoint: [dnsdist, --supervised, --disable-syslog, --config, /etc/dnsdist.lua]
    configs: [{source: balancer, target: /etc/dnsdist.lua}]

  # Makes the token of the edges once, in a volume of its own.  Only `run -e RENEW=1` replaces it:
  # `up` would hand the new token to a stopped edge that a revocation was meant to keep out.
  edge-token:
    <<: *node
    profiles: [distributed, hybrid]
    # This also stops the voters after the edges, which need a majority to leave the cluster.
    depends_on:
      voter-0: {condition: service_healthy}
      voter-1: {condition: service_started}
      voter-2: {condition: service_started}
    restart: on-failure
    healthcheck: {disable: true}
    volumes: ["voters:/voters", "edge-token:/var/lib/dns-node"]
    entrypoint: [sh, -euc]
    command:
      - |
        if [ ! -s join ] || [ "$${RENEW-}" = 1 ]; then
          token=$$(dns-node ctl --data-dir /voters/node-0 JOIN-TOKEN many edge)
          echo "voters:4321/$${token%%[!0-9a-f]*}" >new
          mv new join
        fi

  dns-worker: *worker

  cached-worker:
    <<: *worker
    profiles: [hybrid]
    environment:
      <<: *worker-environment
      DNS_NODE_RECURSION_SHARED_CACHE_SERVERS: redis:6379

  redis:
    image: redis:8
    profiles: [hybrid]
    restart: unless-stopped
    command: [redis-server, --save, "", --maxmemory, 256mb, --maxmemory-policy, allkeys-lru]

  paris:
    <<: *site
    build: *build
    ports: *ports
    environment: {<<: *published, DNS_NODE_ID: paris}
  rome:
    <<: *site
    ports: ["${ADDRESS:-127.0.0.1}:1053:53/udp", "${ADDRESS:-127.0.0.1}:1053:53/tcp"]
    environment: {<<: *published, DNS_NODE_ID: rome}
  witness:
    <<: *site
    environment: {<<: *published, DNS_NODE_ID: witness}

# Compose can give a read-only container only those configs that are files.
configs:
  balancer: {file: balancer.lua}
  voters: {file: voters.json}
  sites: {file: sites.json}

volumes:
  standalone:
  voters:
  edge-token:
  sites:
