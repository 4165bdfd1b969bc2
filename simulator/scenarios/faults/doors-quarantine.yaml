# Early crashes quarantine packets. The rains then sell out, and operators release the packets while
# the crowd is still at the doors.
kind: faults
name: doors-quarantine
nodes: 2
cluster: true
cores: 2
shards: 8
users: 300
pools: 1
opens: 1s
crowd: 6s
patience: 120s
snapshots: 2500ms
faults: {from: 1s, until: 2s, most: 2, only: [crash]}
