# What `lockstep client add NAME --provisioner` prints.
token: ""
# In its place: the name of a Secret that has it under the key `token`.
tokenSecret: ""

global:
  # As tools/package/image names it.
  image: localhost/lockstep:0.7.0
  imagePullSecrets: []
  # Of the image. Pods run only on such nodes. Empty: on all.
  architecture: ""
  # Whether to make the ResourceQuota that some clusters demand for pods of critical priority.
  priorityQuota: true

storageClass:
  # Empty: make none.
  name: lockstep
  default: false
  reclaimPolicy: Delete
  # replicas, minReplicas, handover, groupAcl, diskClass
  parameters:
    replicas: 3
  # With [names=behind], small files are faster, but a crash with unsent changes ends the mount.
  mountOptions: []

# Its node gets the token that deletes volumes.
controller:
  # Empty: as node.selector.
  selector: {}
  tolerations: []

node:
  kubeletDir: /var/lib/kubelet
  # Programs run from here.
  stateDir: /var/lib/lockstep-csi
  # Each mount is a process of its own.
  maxVolumes: 32
  # Each node reserves this much for each of maxVolumes. It fits an idle mount; a busy one takes up to 600.
  memoryPerVolumeMiB: 128
  selector:
    kubernetes.io/os: linux
  tolerations:
    - operator: Exists

# The Kubernetes project's own. An empty image leaves one out. The snapshotter runs only if the cluster knows VolumeSnapshots.
sidecars:
  repository: registry.k8s.io/sig-storage
  provisioner: csi-provisioner:v6.4.1
  resizer: csi-resizer:v2.3.1
  snapshotter: csi-snapshotter:v8.7.1
