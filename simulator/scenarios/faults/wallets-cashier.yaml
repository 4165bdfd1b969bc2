# Payments, refunds and payouts at a provider that loses, delays and rejects calls, while ended
# trades leave memory. The provider also refunds on its own, and has trades that the cluster has
# forgotten, which its daily bills bring back. Payments expire, and staff close the cases.
kind: faults
name: wallets-cashier
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 16s
patience: 120s
snapshots: 1500ms
archive: 400ms
archive-orders: 300ms
retire: true
domains: [wallets]
cashier: true
faults: {from: 1ms, until: 16s, most: 2}
