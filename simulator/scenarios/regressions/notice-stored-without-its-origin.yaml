kind: regression
bug: the store kept a winner's notice without its origin, so a rebuild stopped at the next record from that shard
scenario: ../faults/draws-lost-disks.yaml
seed: 951201
