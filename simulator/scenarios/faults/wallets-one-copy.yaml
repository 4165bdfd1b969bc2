# Wallets on three nodes without replicas: credits and charges wait while a shard's node is down.
kind: faults
name: wallets-one-copy
nodes: 3
cluster: true
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 16s
patience: 120s
snapshots: 2500ms
domains: [wallets]
faults: {from: 1ms, until: 16s, most: 2, without: [storeRestored]}
