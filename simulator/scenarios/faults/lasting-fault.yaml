# One of four nodes is dead, paused, cut off, full or stalled for half a minute, beside draws.
# Every shard must serve meanwhile, and every draw must end.
kind: faults
name: lasting-fault
cluster: true
replicas: 2
pools: 1
opens: 1s
snapshots: 2500ms
nodes: 4
cores: 2
shards: 8
users: 60
crowd: 30s
patience: 600s
domains: [draws]
lasting-fault: 30s
faults: {from: 3s, until: 34s, most: 1, only: [duplication]}
