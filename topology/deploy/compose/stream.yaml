# Adds a streaming server to market.yaml, for hosts and viewers on this machine:
#   ./make-secrets && docker compose -f compose.yaml -f market.yaml -f stream.yaml up --wait

services:
  stream:
    build:
      dockerfile_inline: |
        FROM docker.io/mambaorg/micromamba:2
        RUN micromamba install --yes --name base --channel conda-forge mediamtx=1.17 'ffmpeg=*=gpl*'
    command: [mediamtx, /etc/downpour/mediamtx.yml]
    restart: unless-stopped
    # Only its owner may read the key, and root needs this one capability to do so.
    user: root
    cap_drop: [ALL]
    cap_add: [DAC_OVERRIDE]
    read_only: true
    security_opt: ["no-new-privileges:true"]
    environment:
      # It calls only the market. Docker would otherwise add the proxies of its own configuration.
      no_proxy: "*"
      NO_PROXY: "*"
      MTX_AUTHHTTPADDRESS: http://172.29.76.21:7700/v1/streams/authorization
      MTX_APIADDRESS: 172.29.76.41:9997
      # OBS rejects a self-signed certificate, and the port is open to this machine only.
      MTX_RTMPENCRYPTION: "no"
      MTX_HLSADDRESS: ":8888"
      MTX_HLSSERVERCERT: /etc/tls/downpour.pem
      MTX_HLSSERVERKEY: /etc/tls/downpour.key
      MTX_WEBRTCSERVERCERT: /etc/tls/downpour.pem
      MTX_WEBRTCSERVERKEY: /etc/tls/downpour.key
      MTX_WEBRTCADDITIONALHOSTS: 127.0.0.1
    volumes: ["../mediamtx.yml:/etc/downpour/mediamtx.yml:ro", "./tls:/etc/tls:ro"]
    networks: {default: {ipv4_address: 172.29.76.41}}
    ports:
      - 127.0.0.1:1935:1935
      - 127.0.0.1:8888:8888
      - 127.0.0.1:8889:8889
      - 127.0.0.1:8189:8189
      - 127.0.0.1:8189:8189/udp

  market:
    environment:
      DOWNPOUR_MARKET_STREAM_API_URL: http://market:${STREAM_PASSWORD:?run ./make-secrets}@172.29.76.41:9997?tls=off
      DOWNPOUR_MARKET_STREAM_PUBLISH_URL: rtmp://127.0.0.1:1935
      DOWNPOUR_MARKET_STREAM_HLS_URL: https://shop.localhost:8888
      DOWNPOUR_MARKET_STREAM_WEBRTC_URL: https://shop.localhost:8889
