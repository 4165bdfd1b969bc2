kind: regression
bug: a last member whose journal was cut off gave the id of a lost order to another user
scenario: ../faults/cut-journal.yaml
seed: 237
