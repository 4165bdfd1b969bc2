# Pools with layouts in two regions, whose treasuries lie on slices of the layout.
kind: faults
name: layouts-regions
nodes: 4
cluster: true
regions: 2
replicas: 2
cores: 2
shards: 16
users: 20
pools: 1
opens: 1s
crowd: 12s
patience: 120s
snapshots: 2500ms
extras: [layouts, text-users]
archive: 400ms
retire: true
archive-orders: 300ms
faults: {from: 1ms, until: 14s, most: 2}
