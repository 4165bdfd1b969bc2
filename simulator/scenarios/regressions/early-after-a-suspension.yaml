kind: regression
bug: the oracle expected a resumed primary to know the time of its successor's entries
scenario: ../faults/draws-clocks.yaml
seed: 2074
