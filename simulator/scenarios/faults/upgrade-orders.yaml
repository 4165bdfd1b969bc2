# Three nodes that are one cluster with two copies of each shard. They archive rains and SKUs
# during a rolling upgrade.
kind: faults
name: upgrade-orders
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 16
users: 40
pools: 2
opens: 1s
crowd: 12s
patience: 120s
snapshots: 700ms
archive: 400ms
archive-orders: 300ms
upgrade: true
faults: {from: 1ms, until: 14s, most: 2}
