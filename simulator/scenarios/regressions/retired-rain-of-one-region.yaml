kind: regression
bug: the query about a retired rain of one slice dropped the request's region, so a rain that requires one rejected its winners
scenario: ../faults/retire.yaml
seed: 1
