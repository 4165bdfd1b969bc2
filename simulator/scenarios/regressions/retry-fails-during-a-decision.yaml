kind: regression
bug: "a retry failed while staff decided the case before it, and both cases paid the refund"
scenario: ../faults/wallets-cashier.yaml
seed: 7310009
