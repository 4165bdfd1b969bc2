# Payments, refunds and payouts at a provider that loses, delays and rejects calls, while ended
# trades leave memory. The provider also refunds on its own, and has trades that the cluster has
# forgotten, which its daily bills bring back. Payments expire, and staff close the cases.
# In the end:
# - each of the provider's movements is booked once, and nothing else is;
# - each granted refund is paid once or waived, while back ends retry and staff decide in any order;
# - a partly refunded cart has not completed during its case;
# - an unpaid payment was closed when it expired and not before, and no payout left during a pause;
# - payouts kept to the provider's limits, and none is stuck by a 429 or failed for an empty account;
# - all cases, trades and bills have ended.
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
