kind: regression
bug: a node sent an admission to an arbiter that had just failed to record a fact, and the shard stopped when its learner was cut off
scenario: ../faults/sick-arbiter.yaml
seed: 20044
