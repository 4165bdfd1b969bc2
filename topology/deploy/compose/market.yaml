# Adds the market to compose.yaml, at https://shop.localhost:8443:
#   ./make-secrets && docker compose -f compose.yaml -f market.yaml up --wait
# For mail, add MARKET_SMTP_URL and MARKET_MAIL_FROM to .env. Without them, operators verify addresses.
# For phone numbers, add MARKET_SMS_URL and MARKET_SMS_SECRET; for WeChat, MARKET_WECHAT_APP_ID and MARKET_WECHAT_SECRET.

services:
  market:
    # The larger image, because photos need the program vips.
    build: {context: ../../.., dockerfile: topology/deploy/Containerfile}
    entrypoint: [/usr/local/bin/downpour]
    command: [market, serve, --http, "172.29.76.21:7700"]
    restart: unless-stopped
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    working_dir: /var/lib/downpour
    environment:
      DOWNPOUR_TOKEN_KEY: ${DOWNPOUR_TOKEN_KEY:?run ./make-secrets}
      DOWNPOUR_MARKET_REQUEST_LOG: "true"
      DOWNPOUR_MARKET_BEHIND_PROXY: "true"
      DOWNPOUR_MARKET_PUBLIC_URL: https://shop.localhost:8443
      DOWNPOUR_MARKET_EDGE_PUBLIC_URL: wss://shop.localhost:8443/v1/ws
      DOWNPOUR_MARKET_EDGE: 172.29.76.11:7601,172.29.76.12:7601,172.29.76.13:7601
      DOWNPOUR_MARKET_EDGE_CA: /etc/downpour/cluster-ca.pem
      DOWNPOUR_MARKET_EDGE_USER: operator
      DOWNPOUR_MARKET_EDGE_PASSWORD: ${MARKET_EDGE_PASSWORD:?run ./make-secrets}
      DOWNPOUR_MARKET_EDGE_ADMIN_URL: https://172.29.76.11:7603
      DOWNPOUR_ADMIN_ERASE_TOKEN: ${DOWNPOUR_ADMIN_ERASE_TOKEN:?run ./make-secrets}
      # Its tables, which all start with market_, are beside the store's.
      DOWNPOUR_MARKET_DATABASE_URL: mysql://downpour:${STORE_PASSWORD}@mariadb:3306/downpour?tls=off
      DOWNPOUR_MARKET_READ_URLS: mysql://downpour:${STORE_PASSWORD}@mariadb-replica:3306/downpour?tls=off
      DOWNPOUR_MARKET_SEARCH_URL: sqlite:/var/lib/downpour/search.sqlite
      DOWNPOUR_MARKET_SMTP_URL: ${MARKET_SMTP_URL:-}
      DOWNPOUR_MARKET_MAIL_FROM: ${MARKET_MAIL_FROM:-}
      DOWNPOUR_MARKET_SMS_URL: ${MARKET_SMS_URL:-}
      DOWNPOUR_MARKET_SMS_SECRET: ${MARKET_SMS_SECRET:-}
      DOWNPOUR_MARKET_WECHAT_APP_ID: ${MARKET_WECHAT_APP_ID:-}
      DOWNPOUR_MARKET_WECHAT_SECRET: ${MARKET_WECHAT_SECRET:-}
    healthcheck:
      test:
        - CMD
        - bash
        - -c
        - exec 3<>/dev/tcp/172.29.76.21/7700 && printf 'GET /readyz HTTP/1.1\r\nHost:market\r\n\r\n' >&3 && head -n 1 <&3 | grep -q ' 200 '
    volumes:
      - market:/var/lib/downpour
      - {type: bind, source: ./nodes/tls/cluster-ca.pem, target: /etc/downpour/cluster-ca.pem,
         read_only: true, bind: {create_host_path: false}}
    networks: {default: {ipv4_address: 172.29.76.21}}
    depends_on:
      n1: {condition: service_healthy}

  nginx:
    command:
      - sh
      - -c
      - >-
        mkdir -p /etc/nginx/downpour.d &&
        sed 's/server 10\.0\.0\./server 172.29.76./' /etc/downpour/nginx-market.conf >/etc/nginx/downpour.d/market.conf &&
        cp /etc/downpour/nginx.conf /etc/downpour/nginx-nodes.conf /run/ &&
        exec nginx -c /run/nginx.conf -g 'daemon off;'
    volumes: ["../nginx-market.conf:/etc/downpour/nginx-market.conf:ro"]

volumes: {market: {}}
