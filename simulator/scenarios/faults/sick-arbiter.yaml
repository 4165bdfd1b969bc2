# The arbiter is locked, full, denied, slow or hangs, while nodes with two copies of each shard pause.
# A shard whose members run must serve, unless the outcome of a proposal is unknown.
kind: faults
name: sick-arbiter
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 60
pools: 2
opens: 1s
crowd: 28s
patience: 120s
snapshots: 2500ms
faults:
  from: 3s
  until: 30s
  most: 8
  only: [pause, busCut, arbiterLocked, arbiterFull, arbiterDenied, arbiterRejectsChanges, arbiterHangs, arbiterSlow, arbiterAnswerLost]
