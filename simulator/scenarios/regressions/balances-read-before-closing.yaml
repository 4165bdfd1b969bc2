kind: regression
bug: the audit compared the store with balances that it had read before its own closing of a rain arrived
scenario: ../faults/wins-lost-disks.yaml
seed: 15
