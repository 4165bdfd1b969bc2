# A region is lost with its disks, and an operator forgets its nodes. The other region rebuilds their
# shards from the store. The nodes then come back, empty or with their old data.
kind: faults
name: region-lost
nodes: 4
cluster: true
regions: 2
replicas: 2
cores: 2
shards: 8
users: 60
pools: 2
opens: 1s
crowd: 14s
patience: 60s
snapshots: 2500ms
faults: {from: 1ms, until: 12s, most: 2, only: [regionLost, crash, powerLoss, storeDown, arbiterDown, arbiterAnswerLost, arbiterStalled]}
