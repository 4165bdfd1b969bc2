# Money on its way between shards while all nodes lose power, again and again.
kind: faults
name: wallets-blackout
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 18s
patience: 120s
snapshots: 1500ms
domains: [wallets]
faults:
  from: 1ms
  until: 16s
  most: 3
  only: [blackout, blackoutInFlight, shardPowerLoss, powerLossAtTransfer, crash, drain, busSlow, diskStall]
