# Wrong clocks during a rolling upgrade, with wallets, locks, timers and rate limits.
kind: faults
name: clocks-upgrade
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
upgrade: true
clocks: {store-witness: true}
domains: [wallets, locks, timers, rates]
faults: {from: 500ms, until: 14s, most: 2, only: [wrongClock, wrongClockAtStart, crash, busCut]}
