# Three nodes, each a region: units go between their treasuries while links break and nodes restart.
kind: faults
name: three-regions
nodes: 3
cluster: true
regions: 3
cores: 2
shards: 16
users: 90
pools: 2
opens: 1s
crowd: 12s
patience: 120s
snapshots: 2500ms
faults: {from: 1ms, until: 14s, most: 4}
