# The cluster grows and shrinks, and its database is restored from an earlier dump. An operator accepts the arbiter,
# and feeds the store when a node reports that it lacks entries.
# Every node must keep its number, and the store must end complete.
kind: faults
name: database-restored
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
  only: [databaseRestored, storeRestored, nodeAdded, nodeRemoved, leave, crash, pause, storeCommitLost]
