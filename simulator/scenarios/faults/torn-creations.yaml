# One node that loses its power again and again while pools are created and refilled.
kind: faults
name: torn-creations
nodes: 1
cores: 1
shards: 8
users: 10
pools: 12
opens: 8s
crowd: 10s
patience: 120s
snapshots: 2500ms
faults: {from: 1ms, until: 8s, most: 12, only: [powerLossInFlight, powerLoss]}
