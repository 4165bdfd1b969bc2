# Three nodes, two copies of each shard. Closed sales and rains of any number of slices retire under
# every kind of fault. Payments, refunds and operators' decisions go on coming for them.
kind: faults
name: retire-sales
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 10
pools: 4
opens: 1s
crowd: 12s
patience: 120s
snapshots: 700ms
archive: 400ms
archive-orders: 300ms
retire: true
faults: {from: 1ms, until: 20s, most: 3}
