# Three regions with pools so large that those who run low are sent units before anybody waits.
kind: faults
name: uneven-regions
nodes: 3
cluster: true
regions: 3
cores: 2
shards: 16
users: 900
pools: 2
opens: 1s
crowd: 12s
patience: 120s
snapshots: 2500ms
faults: {from: 1ms, until: 14s, most: 4}
