# The store cuts its log at checkpoints, and a node restarts on an empty or an older disk. Pools and
# wallets are rebuilt from a checkpoint and the rest, and an operator repairs the books.
kind: faults
name: checkpoints
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 10
pools: 1
opens: 1s
crowd: 14s
patience: 40s
snapshots: 1s
checkpoints: true
domains: [wallets]
faults: {from: 4s, until: 10s, most: 1, only: [wrongDiskOfLastMember, wrongDiskAfterBlackout]}
