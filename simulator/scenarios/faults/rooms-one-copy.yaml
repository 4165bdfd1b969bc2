# Live rooms on four nodes without replicas: a room has no home while its node is down.
kind: faults
name: rooms-one-copy
nodes: 4
cluster: true
cores: 4
shards: 16
users: 10
pools: 1
rooms: {count: 4, viewers: 32}
opens: 1s
crowd: 28s
faults:
  from: 1ms
  until: 30s
  most: 3
  only: [crash, powerLoss, pause, resize, busCut, busBroken, busSlow, partition, brokenConnections]
