# Wallets, locks and timers beside pools that leave memory soon after they close.
kind: faults
name: domains-archive
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 14s
patience: 120s
snapshots: 700ms
archive: 400ms
archive-orders: 300ms
domains: [wallets, locks, timers]
faults: {from: 1ms, until: 14s, most: 2}
