# One node passes only small messages, and one drops all packets from another, in either order and with
# nothing else wrong. The shards must serve again within 5 s, and keep serving while the fault lasts.
kind: faults
name: half-failures
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 60
pools: 2
opens: 1s
crowd: 50s
patience: 120s
snapshots: 2500ms
half-failures: 12s
faults: {from: 5s, until: 55s, most: 1, only: [duplication]}
