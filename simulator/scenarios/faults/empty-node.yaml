# A node starts on an empty disk while another is down. It must learn the cluster's protocol and the
# bans before it leads a shard or lets a token spend.
kind: faults
name: empty-node
nodes: 4
cluster: true
replicas: 3
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 14s
patience: 40s
domains: [access]
faults: {from: 1ms, until: 14s, most: 2, only: [wrongDisk, crash, busCut, arbiterDown]}
