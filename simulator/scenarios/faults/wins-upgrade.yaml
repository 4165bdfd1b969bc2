# A rolling upgrade from cluster protocol 21. Open rains go on booking their wins at the escrow, and new ones at their slices.
kind: faults
name: wins-upgrade
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 16s
patience: 120s
snapshots: 2500ms
upgrade: 21
domains: [wallets]
many-rains: true
faults: {from: 1ms, until: 16s, most: 2}
