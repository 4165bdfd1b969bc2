kind: regression
bug: the oracle expected a current position from a deposed primary whose monotonic clock had stood still
scenario: ../faults/clocks-rooms.yaml
seed: 1008
