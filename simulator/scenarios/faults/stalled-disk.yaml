# A single node whose disk stands still for seconds. It must reply in time, and serve again afterwards.
kind: faults
name: stalled-disk
nodes: 1
cores: 3
shards: 16
users: 60
pools: 4
opens: 1s
crowd: 12s
patience: 120s
snapshots: 2500ms
request-timeout: 2s
faults: {from: 1ms, until: 14s, most: 6, only: [diskStuck, crash, pause, duplication]}
