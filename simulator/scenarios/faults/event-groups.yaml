# Consumer groups read at any node while nodes crash, pause and hand their shards over, and the store is slow
# or down. The ring is small, so groups also fall back to the store. Readers fail, hang up and die.
kind: faults
name: event-groups
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 10
pools: 1
opens: 1s
crowd: 10s
patience: 120s
snapshots: 2500ms
extras: [event-groups, corrections]
faults:
  from: 1ms
  until: 14s
  most: 2
  only: [crash, powerLoss, leave, pause, busSlow, storeDown, storeSlow, storeCommitLost, storeDeadlock]
