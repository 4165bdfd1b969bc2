kind: regression
bug: the oracle did not know of a memory grant by a deposed primary whose monotonic clock had stood still
scenario: ../faults/draws-clocks.yaml
seed: 1044
