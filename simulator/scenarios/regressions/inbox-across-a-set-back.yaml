kind: regression
bug: messages that had left memory were passed over and lost if the time had been set back after an earlier one
scenario: ../faults/rooms.yaml
seed: 319
