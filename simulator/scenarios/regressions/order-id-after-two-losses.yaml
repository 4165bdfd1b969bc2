kind: regression
bug: a shard that lost its disk twice skipped to the same order ids both times
scenario: ../faults/short-logs.yaml
seed: 183
