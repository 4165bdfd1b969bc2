kind: regression
bug: the simulated operator overlooked a stuck refund that a second copy of a rejected request had made
scenario: ../faults/wallets-cashier.yaml
seed: 141
