# A rolling upgrade from the release with cluster protocol 16. Wallets, locks and timers serve throughout.
kind: faults
name: domains-upgrade-16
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
upgrade: 16
domains: [wallets, locks, timers]
faults: {from: 1ms, until: 16s, most: 2}
