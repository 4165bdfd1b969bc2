# Nodes of cluster protocol 16 follow a wrong clock. After the upgrade an operator repairs the shards' time.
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
upgrade: 16
clocks: {store-witness: true}
domains: [wallets, locks, timers, rates]
faults: {from: 500ms, until: 14s, most: 2, only: [wrongClock, wrongClockAtStart, crash, busCut]}
