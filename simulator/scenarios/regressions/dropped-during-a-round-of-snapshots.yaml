kind: regression
bug: a node that was dropped from a shard saved an empty snapshot of it, and so could not keep its log across a restart
scenario: ../faults/store-outage.yaml
seed: 288
