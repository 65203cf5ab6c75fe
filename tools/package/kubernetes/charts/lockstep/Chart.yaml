apiVersion: v2
name: lockstep
description: A Lockstep cluster on labelled nodes, with its driver and a StorageClass
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.31.0-0"
dependencies:
  - {name: lockstep-csi, version: 0.7.0, condition: driver}
