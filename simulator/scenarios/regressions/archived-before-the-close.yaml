kind: regression
bug: a slice was archived because its pool looked closed, and the pool never closed after a failover undid that
scenario: ../faults/domains-archive.yaml
seed: 115
