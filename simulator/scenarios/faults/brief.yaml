# As two-nodes, with the same number of faults in a quarter of the time and a small crowd: many failovers
# for a second of CPU.
kind: faults
name: brief
nodes: 2
cluster: true
replicas: 2
cores: 1
shards: 8
users: 16
pools: 1
opens: 1s
crowd: 4s
patience: 120s
snapshots: 2500ms
faults: {from: 1ms, until: 5s, most: 3}
