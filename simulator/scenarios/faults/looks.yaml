# Crowds look at pools of many slices while they sell, under every kind of fault.
kind: faults
name: looks
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 16
users: 60
pools: 1
opens: 1s
crowd: 8s
patience: 120s
snapshots: 2500ms
extras: [looks]
faults: {from: 1ms, until: 8s, most: 2}
