# Funded rains are grabbed, and book their wins, during a rolling upgrade.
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
upgrade: true
domains: [wallets]
many-rains: true
faults: {from: 1ms, until: 16s, most: 2}
