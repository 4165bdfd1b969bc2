# Every transfer and hold is retried after its request id has left memory, while the store fails and is
# restored from an earlier dump. Nothing may be paid twice.
kind: faults
name: wallets-late-retries
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 12s
patience: 120s
snapshots: 1500ms
domains: [wallets]
late-retries: true
faults:
  from: 1ms
  until: 16s
  most: 2
  only: [storeRestored, storeDown, storeSlow, storeCommitLost, crash, pause]
