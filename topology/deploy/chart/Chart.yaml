apiVersion: v2
name: downpour
description: An edge cluster for red packet rains, flash sales and live rooms.
type: application
version: 0.10.0
appVersion: 0.10.0
kubeVersion: ">=1.26.0-0"
