# One clock of three is wrong by seconds, hours or years. The other nodes and the store are its witnesses.
kind: faults
name: clocks
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 14s
patience: 60s
clocks: {store-witness: true}
domains: [wallets, locks, timers, rates]
faults: {from: 500ms, until: 14s, most: 2, only: [wrongClock, wrongClockAtStart, wallClockDrift, suspension, crash, leave, pause, partition, busCut, busSlow, storeDown, clockDrift]}
