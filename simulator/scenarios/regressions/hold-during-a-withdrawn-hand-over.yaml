kind: regression
bug: the oracle of holds did not know that a primary serves again at its own epoch after withdrawing a hand-over
scenario: ../faults/late-decisions.yaml
seed: 9007
