kind: regression
bug: the retry of a late payment, which had waited for units, got no reply until another request came to its event loop
scenario: ../faults/node.yaml
seed: 6692
