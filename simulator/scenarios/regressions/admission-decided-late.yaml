kind: regression
bug: a backup's admission was decided after its primary had restarted, and the intact shard was reported as possibly lost
scenario: ../faults/intact-logs.yaml
seed: 23
