kind: regression
bug: a refund that its provider had reported borrowed money that was still on its way to the order's escrow, where that money then stayed
scenario: ../faults/wallets-cashier.yaml
seed: 32
