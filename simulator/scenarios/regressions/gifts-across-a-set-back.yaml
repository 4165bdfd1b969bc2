kind: regression
bug: a room's gift events came less than 250 ms apart when the time was set back and then returned
scenario: ../faults/clocks-alone.yaml
seed: 44
