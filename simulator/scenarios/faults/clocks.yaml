# One clock of three is wrong by seconds, hours or years. The other nodes and the store are its witnesses.
# An entry's time must be within 2.5 s of the true one. Until the cluster has had no fault for 5 s,
# a node is excused that lacks two witnesses and cannot know better, that has just been suspended,
# or whose wrong clock an operator has accepted.
#
# Nothing opens, closes, expires or fires more than 4 s early, unless a wrong time was excused in its
# life, which never excuses a lock. Nothing is more than 4 s late once the cluster has healed. What
# has closed, expired or fired stays so, and a retried transfer pays again only under an accepted
# wrong clock. A subscription may go back only while a suspended node takes itself for the primary.
kind: faults
name: clocks
nodes: 3
cluster: true
replicas: 2
cores: 2
shards: 8
users: 4
pools: 1
opens: 1s
crowd: 14s
patience: 60s
clocks: {store-witness: true}
domains: [wallets, locks, timers, rates]
faults: {from: 500ms, until: 14s, most: 2, only: [wrongClock, wrongClockAtStart, wallClockDrift, suspension, crash, leave, pause, partition, busCut, busSlow, storeDown, clockDrift]}
