kind: regression
bug: units whose leases a loss of power cut off stayed in the treasury for good
scenario: ../faults/torn-creations.yaml
seed: 4420
mutant: unleasedForgotten
