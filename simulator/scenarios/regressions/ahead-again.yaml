kind: regression
bug: a lone node was expected to distrust a step forwards that ends before a time that it has just left
scenario: ../faults/clocks-alone-rooms.yaml
seed: 420
