# Four nodes on one machine, with Prometheus and Grafana, to try everything. In this folder:
#   chmod a+r prometheus.yaml grafana.yaml ../../docs/alerts.yaml ../../docs/grafana.json
#   docker compose build && docker compose up --detach
#   docker compose exec n1 tangaroa put greeting 'kia ora'
# The nodes share a volume here. On separate machines, each has only its own directory.
name: tangaroa

x-node: &node
  image: tangaroa
  pull_policy: never
  depends_on:
    init:
      condition: service_completed_successfully
  environment:
    # For Prometheus. Publish this port only on loopback, because a hostile caller can exhaust the node.
    TANGAROA_ADMIN: 0.0.0.0:8101
    TANGAROA_CLUSTER: /data
  volumes: [cluster:/data]
  restart: unless-stopped
  stop_grace_period: 30s
  logging:
    driver: local
    options: { max-size: 10m, max-file: '5' }

services:
  init:
    image: tangaroa
    build:
      context: ../..
      dockerfile: examples/deploy/Dockerfile
    entrypoint: [sh, -c]
    command:
      - >-
        test -e /data/genesis.json || exec tangaroa init /data
        --address n1=n1:7101 --address n2=n2:7101 --address n3=n3:7101 --address n4=n4:7101
    volumes: [cluster:/data]
    healthcheck: { disable: true }

  n1:
    <<: *node
    command: [start, /data/n1]
    ports: ['127.0.0.1:8101:8101']
  n2:
    <<: *node
    command: [start, /data/n2]
  n3:
    <<: *node
    command: [start, /data/n3]
  n4:
    <<: *node
    command: [start, /data/n4]

  prometheus:
    image: prom/prometheus:v3.5.0
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ../../docs/alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - prometheus:/prometheus
    restart: unless-stopped

  grafana:
    image: grafana/grafana:12.1.0
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: 'true'
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/tangaroa.json
    volumes:
      - ./grafana.yaml:/etc/grafana/provisioning/datasources/prometheus.yaml:ro
      - ../../docs/grafana.json:/etc/grafana/tangaroa.json:ro
    ports: ['127.0.0.1:3000:3000']
    restart: unless-stopped

volumes:
  cluster:
  prometheus:
