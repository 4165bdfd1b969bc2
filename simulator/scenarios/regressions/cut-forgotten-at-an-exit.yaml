kind: regression
bug: a node sealed a journal that was cut off, ended because one shard was unreadable, and then continued the others without a report
scenario: ../faults/cut-journal.yaml
seed: 241
