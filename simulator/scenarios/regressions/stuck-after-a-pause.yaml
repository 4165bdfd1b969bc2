kind: regression
bug: "a payout that a pause had held got no case when its provider stopped replying"
scenario: ../faults/wallets-cashier.yaml
seed: 7310043
