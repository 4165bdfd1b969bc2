# An operator forgets the nodes of a region that is only cut off. They still write to the store, whose fence must
# reject them.
kind: faults
name: region-cut-off
nodes: 4
regions: 2
cluster: true
replicas: 2
gossip: true
cores: 2
shards: 8
users: 40
pools: 1
opens: 1s
crowd: 12s
patience: 90s
snapshots: 2500ms
faults:
  from: 1ms
  until: 12s
  most: 3
  only: [regionCutOff, crash, storeDown, storeCommitLost, arbiterAnswerLost]
