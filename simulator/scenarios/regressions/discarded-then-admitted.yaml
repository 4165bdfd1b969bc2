kind: regression
bug: a third member was admitted after it had discarded its copy, and passed for a primary that had lost its disk
scenario: ../faults/intact-logs.yaml
seed: 56
