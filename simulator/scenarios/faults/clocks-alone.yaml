# A single node without witnesses. Its clock is wrong for a while, and no operator helps.
kind: faults
name: clocks-alone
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
faults: {from: 500ms, until: 14s, most: 2, only: [wrongClock, wrongClockAtStart, wallClockDrift, suspension, crash, powerLoss, drain, partition, storeDown]}
