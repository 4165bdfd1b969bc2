# The store is down while users write and the nodes are restarted in good order, one after the other.
# After each restart every shard must have both copies again, and in the end the store gets every entry.
kind: faults
name: store-outage
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 16
users: 120
pools: 2
opens: 1s
crowd: 40s
patience: 120s
snapshots: 2500ms
store-outage: 36s
faults: {from: 4s, until: 41s, most: 1, only: [duplication]}
