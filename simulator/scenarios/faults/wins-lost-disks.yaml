# Many funded rains while the last copy of a shard loses the end of its log, and the repair after that.
kind: faults
name: wins-lost-disks
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 10s
patience: 40s
snapshots: 2500ms
domains: [wallets]
many-rains: true
faults: {from: 1ms, until: 6s, most: 1, only: [wrongDiskOfLastMember, wrongDiskAfterBlackout, storeDown, storeSlow]}
