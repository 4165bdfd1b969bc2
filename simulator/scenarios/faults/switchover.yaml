# The database's primary hangs twice. Its address moves to a replica, and the old server wakes up writable.
# Every row must reach the server to which the address leads. The arbiter is in the store.
# A node whose rows go elsewhere must say so within 15 s, and follow within 30 s. No node may use an
# arbiter that all have renounced. Only this scenario and switchover-etcd run the proof of the store.
kind: faults
name: switchover
nodes: 3
cluster: true
replicas: 2
cores: 1
shards: 8
users: 60
pools: 1
opens: 1s
crowd: 50s
patience: 120s
snapshots: 2500ms
switchover: store
faults: {from: 3s, until: 50s, most: 2, only: [staleAddress, crash, leave, pause, storeCommitLost]}
