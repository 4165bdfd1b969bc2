kind: regression
bug: "an empty round that an outage had delayed past the closing was recorded as served in order of arrival"
scenario: ../faults/changing-nodes-domains.yaml
seed: 7310041
