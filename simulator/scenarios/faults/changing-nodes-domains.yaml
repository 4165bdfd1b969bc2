# Nodes join and are removed beside wallets and draws, while closed pools retire.
kind: faults
name: changing-nodes-domains
cluster: true
replicas: 2
pools: 1
opens: 1s
snapshots: 2500ms
nodes: 5
founders: 3
gossip: true
cores: 2
shards: 8
users: 6
crowd: 12s
patience: 120s
domains: [wallets, draws]
archive: 400ms
archive-orders: 300ms
retire: true
faults: {from: 1ms, until: 12s, most: 2, only: [nodeAdded, nodeRemoved, leave, crash, busCut]}
