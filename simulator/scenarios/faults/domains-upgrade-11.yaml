# A rolling upgrade from the release with cluster protocol 11. Wallets, locks and timers reply TRYAGAIN
# until the last node is upgraded. The faults begin once the earlier release has founded the cluster.
kind: faults
name: domains-upgrade-11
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
upgrade: 11
domains: [wallets, locks, timers]
faults: {from: 500ms, until: 16s, most: 2}
