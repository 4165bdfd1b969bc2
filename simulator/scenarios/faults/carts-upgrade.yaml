# The buyers of carts.yaml during a rolling upgrade, for whose end DUE, REPLACES and PRODUCT wait.
kind: faults
name: carts-upgrade
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 10s
patience: 120s
snapshots: 2500ms
upgrade: true
extras: [carts]
faults: {from: 500ms, until: 10s, most: 2}
