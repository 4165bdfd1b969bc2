kind: regression
bug: the simulated rooms of an idle event loop judged a call by the cluster protocol of their last run
scenario: ../faults/regional-cut.yaml
seed: 1005
