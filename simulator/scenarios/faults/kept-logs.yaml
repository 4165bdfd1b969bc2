# Nodes restart in good order and continue their own logs, while the store is down and nodes and links fail.
kind: faults
name: kept-logs
nodes: 4
cluster: true
replicas: 2
cores: 2
shards: 16
users: 80
pools: 2
opens: 1s
crowd: 28s
patience: 120s
snapshots: 2500ms
faults:
  from: 2s
  until: 30s
  most: 5
  only: [leave, drain, resize, storeDown, crash, powerLoss, busBroken, arbiterStalled]
