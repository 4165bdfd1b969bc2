# Draws and groups under every fault that domains allow.
kind: faults
name: draws
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 10s
patience: 120s
domains: [draws]
snapshots: 1500ms
archive: 400ms
archive-orders: 300ms
retire: true
faults: {from: 1ms, until: 10s, most: 2}
