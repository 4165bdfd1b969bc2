# A short request timeout among faults of all usual kinds: replies that come after their deadline, and
# shards that reject requests while they cannot commit, must break no other guarantee.
kind: faults
name: deadlines
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 16
users: 60
pools: 2
opens: 1s
crowd: 18s
patience: 120s
snapshots: 2500ms
request-timeout: 2s
faults: {from: 1ms, until: 20s, most: 3}
