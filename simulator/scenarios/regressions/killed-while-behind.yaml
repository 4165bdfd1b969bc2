kind: regression
bug: a lone node that was killed with its clock behind was expected to remember the time that it had left
scenario: ../faults/clocks-alone-rooms.yaml
seed: 100
