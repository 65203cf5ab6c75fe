token: ""
tokenSecret: ""
global:
  image: localhost/lockstep:0.3.0
  imagePullSecrets: []
storageClass:
  name: lockstep
  default: false
  reclaimPolicy: Delete
  parameters:
    replicas: 3
  mountOptions: []
node:
  kubeletDir: /var/lib/kubelet
  stateDir: /var/lib/lockstep-csi
  maxVolumes: 32
  selector:
    kubernetes.io/os: linux
  tolerations:
    - operator: Exists
sidecars:
  repository: registry.k8s.io/sig-storage
  provisioner: csi-provisioner:v5.2.0
  resizer: csi-resizer:v1.13.2
  snapshotter: csi-snapshotter:v8.2.0
