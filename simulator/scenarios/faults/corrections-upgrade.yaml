# The clients of corrections.yaml during a rolling upgrade, with replicas and archiving.
kind: faults
name: corrections-upgrade
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 12
pools: 1
opens: 1s
crowd: 12s
snapshots: 700ms
archive: 400ms
archive-orders: 300ms
upgrade: true
extras: [corrections, named-refunds, text-users, relative-times]
faults: {from: 500ms, until: 10s, most: 2}
