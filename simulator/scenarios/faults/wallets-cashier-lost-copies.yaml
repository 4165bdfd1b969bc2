# The cashier's orders in each state, while a shard loses its last copy. The operator repairs the books
# with the plan of `downpour recover`, and opens the cases of the orders that it has found.
kind: faults
name: wallets-cashier-lost-copies
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 14s
patience: 120s
snapshots: 2500ms
domains: [wallets]
cashier: true
faults: {from: 2s, until: 12s, most: 1, only: [wrongDiskOfLastMember, wrongDiskAfterBlackout, storeSlow]}
