# The faults of half-failures.yaml among crashes, pauses and a failing arbiter. Whichever node the others
# blame, no acknowledged entry may be lost, and the cluster must recover.
kind: faults
name: half-failures-crashes
nodes: 4
cluster: true
replicas: 2
cores: 2
shards: 8
users: 60
pools: 2
opens: 1s
crowd: 28s
patience: 120s
snapshots: 2500ms
half-failures: 8s
faults: {from: 2s, until: 30s, most: 3, only: [crash, pause, leave, busCut, busSlow, slowCPU, arbiterDown, arbiterStalled, storeDown]}
