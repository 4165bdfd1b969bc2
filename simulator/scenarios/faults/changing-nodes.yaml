# Nodes join and are removed while others stop, die or lose the arbiter. They learn of each other by gossip.
kind: faults
name: changing-nodes
nodes: 5
founders: 3
cluster: true
replicas: 2
gossip: true
cores: 2
shards: 8
users: 40
pools: 1
opens: 1s
crowd: 24s
patience: 90s
snapshots: 2500ms
faults:
  from: 1ms
  until: 24s
  most: 3
  only: [nodeAdded, nodeRemoved, leave, leaveAll, crash, powerLoss, pause, busCut, busSlow, arbiterCut, arbiterAnswerLost, storeDown]
