kind: regression
bug: a shard that waited after its journal was cut off continued after the next start without a report
scenario: ../faults/cut-journal.yaml
seed: 20
