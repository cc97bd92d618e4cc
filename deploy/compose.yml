# Three nodes with Prometheus and Grafana on one machine, from the root of a clone:
#   docker compose -f deploy/compose.yml up -d
# Then open http://127.0.0.1:8080 (the page of a node) and http://127.0.0.1:3000 (Grafana). To add a node, copy node-3 and change its name and its two ports.
# All containers use the host's network and are reachable from this machine only. Nodes on several machines need certificates, see docs/operations/deployment.md.
# Each node names its port: after a restart of Docker they start in any order, and another one could take that of node-1.
# Only node-1 builds the image. The others use it, and never pull one of that name.
x-node: &node
  image: localhost/chirps:local
  pull_policy: never
  network_mode: host
  stop_grace_period: 40s
  restart: unless-stopped
# With named voters, a node that starts with an empty volume never founds a second group for leases.
x-voters: &voters
  Chirps__Consensus__Voters__0: node-1
  Chirps__Consensus__Voters__1: node-2
  Chirps__Consensus__Voters__2: node-3
services:
  node-1:
    <<: *node
    build: { context: .., dockerfile: deploy/Dockerfile }
    pull_policy: build
    environment:
      <<: *voters
      Chirps__Mesh__NodeId: node-1
      Chirps__Mesh__ListenAddress: 127.0.0.1:42000
      Chirps__Silo__HttpAddress: 127.0.0.1:8080
      CHIRPS_NODE: http://127.0.0.1:8080
    volumes:
      - node-1:/var/lib/chirps
      - authority:/var/lib/chirps/dev-certs
  node-2:
    <<: *node
    depends_on: [node-1]
    environment:
      <<: *voters
      Chirps__Mesh__NodeId: node-2
      Chirps__Mesh__ListenAddress: 127.0.0.1:42001
      Chirps__Mesh__Seeds__Nodes__0: 127.0.0.1:42000
      Chirps__Silo__HttpAddress: 127.0.0.1:8081
      CHIRPS_NODE: http://127.0.0.1:8081
    volumes:
      - node-2:/var/lib/chirps
      - authority:/var/lib/chirps/dev-certs
  node-3:
    <<: *node
    depends_on: [node-1]
    environment:
      <<: *voters
      Chirps__Mesh__NodeId: node-3
      Chirps__Mesh__ListenAddress: 127.0.0.1:42002
      Chirps__Mesh__Seeds__Nodes__0: 127.0.0.1:42000
      Chirps__Silo__HttpAddress: 127.0.0.1:8082
      CHIRPS_NODE: http://127.0.0.1:8082
    volumes:
      - node-3:/var/lib/chirps
      - authority:/var/lib/chirps/dev-certs
  prometheus:
    image: prom/prometheus:v2.53.4
    restart: unless-stopped
    network_mode: host
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --web.listen-address=127.0.0.1:9090
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - prometheus-data:/prometheus
  grafana:
    image: grafana/grafana:11.6.0
    restart: unless-stopped
    network_mode: host
    environment:
      GF_SERVER_HTTP_ADDR: 127.0.0.1
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/var/lib/grafana/dashboards:ro
    depends_on:
      - prometheus
volumes:
  node-1:
  node-2:
  node-3:
  authority:
  prometheus-data:
