kind: regression
bug: a rebuild that ended because another node had continued the shard was taken for one with damaged rows
scenario: ../faults/region-cut-off.yaml
seed: 20270103
