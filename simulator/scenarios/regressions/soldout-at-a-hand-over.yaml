kind: regression
bug: the history missed what a primary committed in the step that ended its hand-over, so a true soldout counted as false
scenario: ../faults/doors-replicas.yaml
seed: 275
