# One node whose sales are corrected while they run, with named refunds, text users and relative times.
kind: faults
name: corrections
nodes: 1
cores: 3
shards: 16
users: 40
pools: 4
opens: 1s
crowd: 12s
extras: [corrections, named-refunds, text-users, relative-times]
faults: {from: 1ms, until: 14s, most: 3}
