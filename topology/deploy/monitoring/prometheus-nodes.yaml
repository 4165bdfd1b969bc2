# Written by `downpour topology export` for the cluster live. Do not edit.

- targets:
    - "10.0.0.11:7603"  # n1
    - "10.0.0.12:7603"  # n2
    - "10.0.0.13:7603"  # n3
