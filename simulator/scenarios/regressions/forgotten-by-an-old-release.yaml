kind: regression
bug: the oracle counted a second gift as a fault, although a release that follows its wall clock had forgotten the request id a day ahead
scenario: ../faults/clocks-upgrade.yaml
seed: 1007
