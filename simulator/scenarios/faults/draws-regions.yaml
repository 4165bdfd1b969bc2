# Draws in two regions, each with its own treasury.
kind: faults
name: draws-regions
nodes: 4
regions: 2
cluster: true
replicas: 2
cores: 2
shards: 16
users: 4
pools: 1
opens: 1s
crowd: 10s
patience: 120s
domains: [draws]
snapshots: 2500ms
faults: {from: 1ms, until: 10s, most: 1}
