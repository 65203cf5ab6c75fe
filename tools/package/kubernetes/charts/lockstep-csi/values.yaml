# What `lockstep client add NAME --provisioner` prints.
token: ""
# In its place: the name of a Secret that has it under the key `token`.
tokenSecret: ""

global:
  # As tools/package/image names it.
  image: localhost/lockstep:0.4.0
  imagePullSecrets: []

storageClass:
  # Empty: make none.
  name: lockstep
  default: false
  reclaimPolicy: Delete
  # replicas, minReplicas, handover
  parameters:
    replicas: 3
  mountOptions: []

node:
  kubeletDir: /var/lib/kubelet
  # Programs run from here.
  stateDir: /var/lib/lockstep-csi
  # Each mount is a process of its own.
  maxVolumes: 32
  selector:
    kubernetes.io/os: linux
  tolerations:
    - operator: Exists

# The Kubernetes project's own. An empty image leaves one out. The snapshotter runs only if the cluster knows VolumeSnapshots.
sidecars:
  repository: registry.k8s.io/sig-storage
  provisioner: csi-provisioner:v5.2.0
  resizer: csi-resizer:v1.13.2
  snapshotter: csi-snapshotter:v8.2.0
