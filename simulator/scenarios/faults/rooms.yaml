# Live rooms on three nodes with two copies of each shard: homes fail over.
kind: faults
name: rooms
nodes: 3
cluster: true
replicas: 2
cores: 3
shards: 16
users: 10
pools: 1
rooms: {count: 3, viewers: 24}
opens: 1s
crowd: 18s
faults: {from: 1ms, until: 20s, most: 3}
