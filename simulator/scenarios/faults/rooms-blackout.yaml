# Rooms and inboxes when all nodes lose power, disks fill up and the store is down.
kind: faults
name: rooms-blackout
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
faults: {from: 1ms, until: 20s, most: 2, only: [blackout, powerLoss, crash, storeDown, diskStall, diskFull]}
snapshots: 2500ms
