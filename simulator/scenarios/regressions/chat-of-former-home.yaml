kind: regression
bug: over a slow link, chat from a room's former home reached some viewers after that of its new home
scenario: ../faults/rooms-moving.yaml
seed: 43
