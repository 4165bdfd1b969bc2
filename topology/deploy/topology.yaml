# The cluster that the examples in this folder stand in front of: /etc/downpour/topology.yaml.
# Its arbiter is in the database that DOWNPOUR_STORE_URL names in secrets.env.
version: 1
cluster: live
shards: 64
replicas: 2
arbiter: store
# Where the database's primary server is. Shard 0 stays there when you add regions.
arbiter-region: here
regions:
  - name: here
    nodes:
      - {name: n1, zone: a, host: 10.0.0.11}
      - {name: n2, zone: b, host: 10.0.0.12}
      - {name: n3, zone: c, host: 10.0.0.13}
