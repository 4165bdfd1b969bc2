# The arbiter goes down, and then one node of three fails, so two thirds of the shards cannot commit.
# Every request must still get a reply in time.
kind: faults
name: outage
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 16
users: 200
pools: 2
opens: 1s
crowd: 6s
patience: 120s
snapshots: 2500ms
request-timeout: 5s
outage: 10s
faults: {from: 2s, until: 16s, most: 2, only: [duplication, retryStorm, pause]}
