# Wallets, gifts, rains with a funder and orders paid from wallets, under all faults.
kind: faults
name: wallets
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
domains: [wallets]
faults: {from: 1ms, until: 16s, most: 2}
