# Draws while a node restarts on an empty or an older disk.
kind: faults
name: draws-lost-disks
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 10s
patience: 120s
domains: [draws]
snapshots: 2500ms
faults: {from: 1ms, until: 10s, most: 1, only: [wrongDisk, wrongDiskOfLastMember, wrongDiskAfterBlackout, crash, storeDown, diskStall]}
