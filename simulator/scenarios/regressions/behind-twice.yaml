kind: regression
bug: a lone node that had restarted even further behind was expected to follow the correction at once
scenario: ../faults/clocks-alone-rooms.yaml
seed: 355
