apiVersion: v2
name: lockstep-csi
description: Volumes of an existing Lockstep cluster, through a StorageClass
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.31.0-0"
