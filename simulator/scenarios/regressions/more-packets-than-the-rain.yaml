kind: regression
bug: a rebuilt shard had lost a return, and was allotted the same packet again; no node could read its snapshot, so it never got a second copy
scenario: ../faults/region-cut-off.yaml
seed: 12
