# Wallets while closed rains and orders, request ids and providers' payments leave memory. Retries and
# refunds go on coming for what only the store has.
# One user is erased, which must wait until the money is spent, and must not make a provider's
# retry count twice.
kind: faults
name: wallets-archive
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
faults: {from: 1ms, until: 16s, most: 2}
