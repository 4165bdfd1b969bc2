# A lasting fault of one of twelve nodes, which open their heartbeat links on demand. It begins
# after the links that are not needed have closed.
kind: faults
name: lasting-fault-12
cluster: true
replicas: 2
pools: 1
opens: 1s
snapshots: 2500ms
nodes: 12
cores: 1
shards: 16
users: 20
crowd: 24s
patience: 600s
lasting-fault: 10s
faults: {from: 13s, until: 24s, most: 1, only: [duplication]}
