# Draws and groups while a clock is wrong.
kind: faults
name: draws-clocks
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
clocks: {store-witness: true}
faults: {from: 500ms, until: 14s, most: 2, only: [wrongClock, wrongClockAtStart, wallClockDrift, suspension, crash, leave, pause, partition, busSlow]}
