# As clocks.yaml, with live rooms and inboxes. Only the other two nodes are witnesses.
kind: faults
name: clocks-rooms
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 14s
patience: 60s
clocks: {store-witness: false}
rooms: {count: 2, viewers: 8}
faults: {from: 500ms, until: 14s, most: 2, only: [wrongClock, wrongClockAtStart, wallClockDrift, suspension, crash, partition, busCut]}
