# Pools and groups take layouts during a rolling upgrade.
kind: faults
name: layouts-upgrade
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
domains: [draws]
upgrade: true
snapshots: 2500ms
extras: [layouts, text-users]
faults: {from: 1ms, until: 10s, most: 1}
