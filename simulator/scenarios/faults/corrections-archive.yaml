# The clients of corrections.yaml on two nodes whose closed pools leave memory soon: the store replies
# to text users, and refunds are settled for orders that only the store has. Redis mirrors it.
kind: faults
name: corrections-archive
nodes: 2
cluster: true
redis: true
cores: 2
shards: 8
users: 12
pools: 2
opens: 1s
crowd: 10s
snapshots: 700ms
archive: 400ms
archive-orders: 300ms
retire: true
extras: [corrections, named-refunds, text-users, relative-times]
faults: {from: 1ms, until: 12s, most: 2}
