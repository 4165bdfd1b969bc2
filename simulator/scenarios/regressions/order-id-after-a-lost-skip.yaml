kind: regression
bug: a shard that was rebuilt from the store skipped to the order ids that it had given out after an earlier crash
scenario: ../faults/region-lost.yaml
seed: 17
