kind: regression
bug: a log that was continued while the store was down grew as long as the store, and passed for whole after a restart
scenario: ../faults/short-logs.yaml
seed: 304
