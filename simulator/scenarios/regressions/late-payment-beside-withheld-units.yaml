kind: regression
bug: a late payment was refunded while its slice withheld eight units for a withdrawal of one, because the sale's home had failed over
scenario: ../faults/sale-books.yaml
seed: 41
