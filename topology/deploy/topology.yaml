# Written by `downpour init`. Each node has it as /etc/downpour/topology.yaml.
version: 1
cluster: live
# The number of shards can never change, and each event loop needs shards of its own.
# This is enough for ten times the loops below. If you plan for more, raise it before
# the first start: a power of two, about four for each loop, up to 16384.
shards: 512
# The event loops of each node, at most one for each CPU. A node may have its own `cores`.
cores: 4
# Each loop has an HTTP port of its own, from this one up, to which balancers send its users.
loop-ports: 7610
replicas: 2
# What decides failovers: `store`, or `etcd` with DOWNPOUR_ETCD_URLS. Only etcd replaces
# a dead node while the database is down or switches servers.
arbiter: store
# The region with the database's primary server, or with most of etcd's members. It gets
# shard 0, whose revocations all regions need, and keeps it when you add regions.
arbiter-region: here
regions:
  - name: here
    nodes:
      - {name: n1, zone: a, host: 10.0.0.11}
      - {name: n2, zone: b, host: 10.0.0.12}
      - {name: n3, zone: c, host: 10.0.0.13}
