kind: regression
bug: a shard that was opened empty while the store was down got a backup, which went on without the fence
scenario: ../faults/short-logs.yaml
seed: 1533
