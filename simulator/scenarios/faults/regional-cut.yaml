# A show whose names are all in one region must go on while the other region is cut off.
# Every call there but a provider's callback must get a final reply within 3 s.
kind: faults
name: regional-cut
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
regional-names: local
faults: {from: 4s, until: 18s, most: 1, only: [duplication]}
