kind: regression
bug: a journal was cut off behind a snapshot, and the shard served on although the store could never catch up
scenario: ../faults/cut-journal.yaml
seed: 242
