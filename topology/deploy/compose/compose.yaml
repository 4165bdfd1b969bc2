# Three nodes behind nginx, MariaDB with a replica, and Redis, on one machine:
#   topology/package image && docker load -i .build-package/dist/downpour-*.docker.tar.gz
#   cd topology/deploy/compose && ./make-secrets && docker compose up --wait
# Ports are published on 127.0.0.1 only: 8443 is HTTPS, 7601 is RESP and 7603 is the admin API.
# The addresses are fixed because nginx resolves a name only once. If 172.29.76.0/24 is in use,
# change it here and in topology.yaml, and run `downpour topology export nginx topology.yaml`.

name: downpour

x-node-settings: &node-settings
  DOWNPOUR_TOPOLOGY: /etc/downpour/topology.yaml
  # These keep their defaults, unless .env has them.
  DOWNPOUR_ROOM_VIEWER_BYTES:
  DOWNPOUR_SIDELINE_SLOW_NODES:
  DOWNPOUR_TRUSTED_PROXIES: 172.29.76.10/32
  DOWNPOUR_CLUSTER_KEY: ${DOWNPOUR_CLUSTER_KEY:?run ./make-secrets}
  DOWNPOUR_TOKEN_KEY: ${DOWNPOUR_TOKEN_KEY:?run ./make-secrets}
  DOWNPOUR_RESP_USERS: ${DOWNPOUR_RESP_USERS:?run ./make-secrets}
  DOWNPOUR_ADMIN_TOKEN: ${DOWNPOUR_ADMIN_TOKEN:?run ./make-secrets}
  DOWNPOUR_ADMIN_READ_TOKEN: ${DOWNPOUR_ADMIN_READ_TOKEN:?run ./make-secrets}
  DOWNPOUR_ADMIN_ERASE_TOKEN: ${DOWNPOUR_ADMIN_ERASE_TOKEN:?run ./make-secrets}
  DOWNPOUR_CLUSTER_CERT: /etc/downpour/tls/node.pem
  DOWNPOUR_CLUSTER_CA: /etc/downpour/tls/cluster-ca.pem
  # Without TLS, because this traffic does not leave Docker's network.
  DOWNPOUR_STORE_URL: mysql://downpour:${STORE_PASSWORD:?run ./make-secrets}@mariadb:3306/downpour?tls=off
  DOWNPOUR_STORE_READ_URL: mysql://downpour:${STORE_PASSWORD}@mariadb-replica:3306/downpour?tls=off
  DOWNPOUR_REDIS_URL: redis://:${REDIS_PASSWORD:?run ./make-secrets}@redis:6379/0?tls=off

# If Docker says that this folder does not exist, run ./make-secrets.
x-certificates: &certificates
  {type: bind, source: ./nodes/tls, target: /etc/downpour/tls, read_only: true, bind: {create_host_path: false}}

x-node: &node
  image: ${DOWNPOUR_IMAGE:-downpour:latest}
  # The image is your own build: a public image of the same name must not take its place.
  pull_policy: never
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits: {nofile: 262144}
  # A node hands over its shards and writes snapshots before it exits.
  stop_grace_period: 3m
  healthcheck:
    test: [CMD, /usr/local/bin/downpour, health, --ready]
    interval: 5s
    timeout: 3s
    start_period: 15m
  depends_on:
    mariadb: {condition: service_healthy}
    redis: {condition: service_healthy}

x-mariadb: &mariadb
  image: docker.io/library/mariadb:10.11
  restart: unless-stopped
  healthcheck:
    test: [CMD, healthcheck.sh, --connect, --innodb_initialized]
    interval: 5s
    start_period: 2m

x-mariadb-settings: &mariadb-settings
  MARIADB_ROOT_PASSWORD: ${STORE_ROOT_PASSWORD:?run ./make-secrets}
  MARIADB_REPLICATION_USER: replica
  MARIADB_REPLICATION_PASSWORD: ${STORE_REPLICATION_PASSWORD:?run ./make-secrets}

services:
  n1:
    <<: *node
    environment: {<<: *node-settings, DOWNPOUR_NAME: n1}
    volumes: ["n1:/var/lib/downpour", "./topology.yaml:/etc/downpour/topology.yaml:ro", *certificates]
    networks: {default: {ipv4_address: 172.29.76.11}}
    ports: ["127.0.0.1:7601:7601", "127.0.0.1:7603:7603"]
  n2:
    <<: *node
    environment: {<<: *node-settings, DOWNPOUR_NAME: n2}
    volumes: ["n2:/var/lib/downpour", "./topology.yaml:/etc/downpour/topology.yaml:ro", *certificates]
    networks: {default: {ipv4_address: 172.29.76.12}}
  n3:
    <<: *node
    environment: {<<: *node-settings, DOWNPOUR_NAME: n3}
    volumes: ["n3:/var/lib/downpour", "./topology.yaml:/etc/downpour/topology.yaml:ro", *certificates]
    networks: {default: {ipv4_address: 172.29.76.13}}

  mariadb:
    <<: *mariadb
    command: [--server-id=1, --log-basename=mariadb, --log-bin, --expire-logs-days=7,
              --innodb-buffer-pool-size=512M]
    environment:
      <<: *mariadb-settings
      MARIADB_DATABASE: downpour
      MARIADB_USER: downpour
      MARIADB_PASSWORD: ${STORE_PASSWORD}
    volumes: ["mariadb:/var/lib/mysql"]
  # The database and its user arrive by replication.
  mariadb-replica:
    <<: *mariadb
    command: [--server-id=2, --log-basename=mariadb, --read-only]
    environment: {<<: *mariadb-settings, MARIADB_MASTER_HOST: mariadb}
    volumes: ["mariadb-replica:/var/lib/mysql"]
    depends_on:
      mariadb: {condition: service_healthy}

  redis:
    image: docker.io/library/redis:7
    restart: unless-stopped
    command: [redis-server, --appendonly, "yes", --requirepass, "${REDIS_PASSWORD}"]
    environment: {REDISCLI_AUTH: "${REDIS_PASSWORD}"}
    healthcheck:
      test: [CMD-SHELL, "redis-cli ping | grep -q PONG"]
      interval: 5s
    volumes: ["redis:/data"]

  nginx:
    image: docker.io/library/nginx:stable
    restart: unless-stopped
    # The configuration for real machines, with this cluster's nodes.
    command:
      - sh
      - -c
      - >-
        cp /etc/downpour/nginx.conf /etc/downpour/nginx-nodes.conf /run/ &&
        exec nginx -c /run/nginx.conf -g 'daemon off;'
    ulimits: {nofile: 262144}
    volumes:
      - ../nginx.conf:/etc/downpour/nginx.conf:ro
      - ./nginx-nodes.conf:/etc/downpour/nginx-nodes.conf:ro
      - ./tls:/etc/nginx/tls:ro
    networks: {default: {ipv4_address: 172.29.76.10}}
    ports: ["127.0.0.1:8443:443"]
    depends_on: [n1, n2, n3]

networks:
  default:
    ipam:
      # Services without a fixed address get one from ip_range.
      config: [{subnet: 172.29.76.0/24, ip_range: 172.29.76.128/25}]

volumes: {n1: {}, n2: {}, n3: {}, mariadb: {}, mariadb-replica: {}, redis: {}}
