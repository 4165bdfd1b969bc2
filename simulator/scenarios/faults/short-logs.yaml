# Three nodes that are one cluster with two copies of each shard. A node restarts on an empty or an
# older disk: alone, as the last member of some shards, or after a blackout. Its own disk comes back
# later, or an operator accepts the loss.
kind: faults
name: short-logs
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 60
pools: 2
opens: 1s
crowd: 14s
patience: 40s
snapshots: 2500ms
faults: {from: 1ms, until: 10s, most: 2, only: [wrongDisk, wrongDiskOfLastMember, wrongDiskAfterBlackout, crash, storeDown, storeSlow, diskStall]}
