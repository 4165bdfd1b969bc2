kind: regression
bug: a backup stopped cleanly before the arbiter applied its takeover, and the next process granted a memory packet again
scenario: ../faults/late-decisions.yaml
seed: 445
