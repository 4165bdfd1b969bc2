# Three nodes that check their logs before they serve, and whose disks are never exchanged. Whatever
# else fails, no shard may wait for an operator or be reported as short.
kind: faults
name: intact-logs
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 60
pools: 2
opens: 1s
crowd: 14s
patience: 120s
snapshots: 2500ms
faults: {from: 1ms, until: 14s, most: 6, only: [blackout, blackoutInFlight, shardPowerLoss, crash, leave, leaveAll, arbiterStalled, diskStall, storeDown]}
