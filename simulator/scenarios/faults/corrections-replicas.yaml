# The clients of corrections.yaml on four nodes in two regions, with two copies of each shard.
kind: faults
name: corrections-replicas
nodes: 4
cluster: true
regions: 2
replicas: 2
cores: 2
shards: 8
users: 40
pools: 1
opens: 1s
crowd: 12s
extras: [corrections, named-refunds, text-users, relative-times]
faults: {from: 1ms, until: 14s, most: 2}
