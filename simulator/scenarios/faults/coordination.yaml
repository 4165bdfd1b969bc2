# Locks, timers and rate limits beside a few pools, on three nodes with two copies of each shard.
kind: faults
name: coordination
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 10
pools: 1
opens: 1s
crowd: 18s
patience: 120s
snapshots: 2500ms
domains: [locks, timers, rates]
faults: {from: 1ms, until: 20s, most: 3}
