# Consumer groups while the store is restored from a backup, which takes their positions and retries back.
kind: faults
name: event-groups-restored
nodes: 2
cluster: true
cores: 2
shards: 8
users: 10
pools: 1
opens: 1s
crowd: 10s
patience: 120s
snapshots: 2500ms
extras: [event-groups]
faults: {from: 1ms, until: 14s, most: 3, only: [storeRestored, storeDown, storeSlow, storeCommitLost, crash]}
