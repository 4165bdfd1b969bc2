# Wallets, locks and timers with lost disks, archiving and an upgrade in one run.
kind: faults
name: domains-combined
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
archive: 400ms
archive-orders: 300ms
upgrade: true
domains: [wallets, locks, timers]
faults: {from: 500ms, until: 10s, most: 1, only: [wrongDisk, wrongDiskOfLastMember, wrongDiskAfterBlackout, crash, storeDown, storeSlow, diskStall]}
