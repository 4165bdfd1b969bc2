# Live rooms on four nodes that leave in good order, so that homes move from node to node.
kind: faults
name: rooms-moving
nodes: 4
cluster: true
replicas: 2
cores: 3
shards: 16
users: 10
pools: 1
rooms: {count: 4, viewers: 24}
opens: 1s
crowd: 18s
faults: {from: 1ms, until: 20s, most: 3, only: [leave, leaveAll, resize, pause, busCut, busSlow]}
