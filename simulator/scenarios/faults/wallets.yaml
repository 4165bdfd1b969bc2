# Wallets, gifts, rains with a funder and orders paid from wallets, under all faults.
# No reply may show a negative balance, unless a loss has changed that wallet's money. In the end:
# - an acknowledged request took effect once, and one whose copies were all rejected took none;
# - a transfer, hold or gift took effect again only after its id's retention;
# - each balance is the same in memory, in the store, by its postings and by the clients' history;
# - a red packet that was sent is announced in its room, or closed if it found no place there.
kind: faults
name: wallets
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
snapshots: 2500ms
domains: [wallets]
faults: {from: 1ms, until: 16s, most: 2}
