# A lasting fault of one node, while others fill up, crash or are cut off. No acknowledged entry may be
# lost, and the cluster must recover.
kind: faults
name: lasting-fault-crashes
cluster: true
replicas: 2
pools: 1
opens: 1s
snapshots: 2500ms
nodes: 4
cores: 2
shards: 8
users: 60
crowd: 20s
patience: 600s
lasting-fault: 12s
faults: {from: 2s, until: 20s, most: 3, only: [diskFull, memoryFull, crash, pause, leave, busCut, arbiterDown, storeDown]}
