# The last member of some shards fails, and the end of its journal is cut off. The shards wait for an
# operator if the store has more, and are reported otherwise.
kind: faults
name: cut-journal
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 60
pools: 1
opens: 1s
crowd: 14s
patience: 40s
snapshots: 2500ms
faults: {from: 1ms, until: 10s, most: 1, only: [journalCut, storeSlow, diskStall]}
