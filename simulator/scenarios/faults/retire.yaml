# Three nodes, two copies of each shard. Small rains are packed after every step, are known only to
# their own shard's nodes, and retire soon after they close, under every kind of fault.
kind: faults
name: retire
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 16
users: 40
pools: 5
opens: 1s
crowd: 12s
patience: 120s
snapshots: 700ms
archive: 400ms
retire: true
faults: {from: 1ms, until: 14s, most: 3}
