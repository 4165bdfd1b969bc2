kind: regression
bug: the oracle took a hold for expired that a deposed primary, whose monotonic clock had stood still, did not know yet
scenario: ../faults/clocks-rooms.yaml
seed: 112
