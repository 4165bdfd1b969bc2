# Wallets, rooms and pools in two regions and in neither, which pay each other under all faults.
kind: faults
name: regional-names
nodes: 4
cluster: true
regions: 2
replicas: 2
cores: 2
shards: 16
users: 4
pools: 1
opens: 1s
crowd: 16s
patience: 120s
snapshots: 2500ms
domains: [wallets]
regional-names: mixed
faults: {from: 1ms, until: 16s, most: 2}
