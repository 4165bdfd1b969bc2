kind: regression
bug: under the strict rules, ORDER.REFUND got TRYAGAIN throughout an upgrade from a release without the cashier
scenario: ../faults/upgrade.yaml
seed: 1
