kind: regression
bug: credits and gifts arrived twice if a second loss took away the new numbers that they got after the first
scenario: ../faults/domains-lost-disks.yaml
seed: 9
