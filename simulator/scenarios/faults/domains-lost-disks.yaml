# Wallets, locks and timers while a node restarts on an empty or an older disk. The wallets of a shard
# that waits reply TRYAGAIN until the disk is back or an operator accepts the loss.
kind: faults
name: domains-lost-disks
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 14s
patience: 40s
snapshots: 2500ms
domains: [wallets, locks, timers]
faults: {from: 1ms, until: 10s, most: 1, only: [wrongDisk, wrongDiskOfLastMember, wrongDiskAfterBlackout, crash, storeDown, storeSlow, diskStall]}
