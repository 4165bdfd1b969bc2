kind: regression
bug: a replica continued a log of an earlier epoch, because it was no shorter than the store's
scenario: ../faults/short-logs.yaml
seed: 107
