kind: regression
bug: the oracle expected a revocation to keep a time in the false future after its shard was set back
scenario: ../faults/access.yaml
seed: 3007
