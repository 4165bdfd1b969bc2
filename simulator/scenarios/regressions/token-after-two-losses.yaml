kind: regression
bug: a lock gave out a token twice after a second loss, because its tokens were still ahead of the time from the first
scenario: ../faults/domains-lost-disks.yaml
seed: 297
