kind: regression
bug: a lone node that had restarted with its clock behind was expected to follow the correction at once
scenario: ../faults/clocks-alone-rooms.yaml
seed: 96
