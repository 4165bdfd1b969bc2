# An operator accepts the wrong clock of a single node, and later the corrected one.
kind: faults
name: clocks-accepted
nodes: 1
cluster: true
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 14s
patience: 60s
clocks: {store-witness: false}
domains: [wallets, locks, timers, rates]
faults: {from: 500ms, until: 14s, most: 2, only: [wrongClockAccepted, wrongClockAtStart, crash, partition]}
