# Early crashes quarantine packets. The rains then sell out, and operators release the packets while
# the crowd is still at the doors.
kind: faults
name: doors-quarantine
nodes: 3
cluster: true
cores: 2
shards: 8
users: 400
pools: 1
opens: 1s
crowd: 5s
patience: 120s
snapshots: 2500ms
faults: {from: 700ms, until: 1200ms, most: 1, only: [crash]}
