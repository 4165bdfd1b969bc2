# Pools with layouts lose slices and treasuries with a disk.
kind: faults
name: layouts-lost-disks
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
extras: [layouts, text-users]
faults: {from: 1ms, until: 10s, most: 2, only: [wrongDisk, wrongDiskOfLastMember, wrongDiskAfterBlackout, crash, storeDown, storeSlow, diskStall]}
