kind: regression
bug: a timer was taken for lost on the word of a deposed primary whose clock had stood still
scenario: ../faults/clocks.yaml
seed: 2
