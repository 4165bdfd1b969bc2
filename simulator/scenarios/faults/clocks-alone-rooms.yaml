# As clocks-alone.yaml, with live rooms and inboxes.
kind: faults
name: clocks-alone-rooms
nodes: 1
cluster: true
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 14s
patience: 60s
clocks: {store-witness: false}
rooms: {count: 2, viewers: 8}
faults: {from: 500ms, until: 14s, most: 2, only: [wrongClock, wrongClockAtStart, wallClockDrift, suspension, crash, partition]}
