kind: regression
bug: a replica sent the store entries of a shard that it had just fenced, because the store had more of its history
scenario: ../faults/short-logs.yaml
seed: 135
