kind: regression
bug: a log whose last entries the store's history had skipped after a blackout was extended instead of given up
scenario: ../faults/short-logs.yaml
seed: 54
