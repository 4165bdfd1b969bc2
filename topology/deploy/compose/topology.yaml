# The cluster of compose.yaml.
version: 1
cluster: compose
shards: 64
cores: 4
replicas: 2
arbiter: store
regions:
  - name: here
    nodes:
      - {name: n1, zone: a, host: 172.29.76.11}
      - {name: n2, zone: b, host: 172.29.76.12}
      - {name: n3, zone: c, host: 172.29.76.13}
