kind: regression
bug: the oracle expected every prize to be won, although a lost disk had put some in quarantine
scenario: ../faults/empty-node.yaml
seed: 2032
