# As coordination.yaml, and operators break locks and cancel timers.
kind: faults
name: interventions
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 12s
domains: [locks, timers, rates]
extras: [interventions]
faults: {from: 1ms, until: 14s, most: 3}
