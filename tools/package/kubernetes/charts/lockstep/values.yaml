global:
  # As tools/package/image names it.
  image: localhost/lockstep:0.7.0
  imagePullSecrets: []
  # That of the image. Pods stay away from other nodes. Empty: any node.
  architecture: ""
  # Whether to make the quota without which some clusters refuse pods of a critical priority.
  priorityQuota: true

# The nodes that store data. Three of them also run a master.
selector:
  lockstep.io/storage: "true"
# Only for a selector without lockstep.io/storage. Nodes with that label store data whatever their taints.
tolerations: []
# On each of them. It has the node's certificate, its master, and without `disks` its replicas.
dir: /var/lib/lockstep
# Where disks are mounted, the same on each node. Only a node that joins takes them; later ones need `lockstep storage add`.
disks: []
# Recommended with `disks`. Pods get the parent directory of each, such as /mnt for /mnt/a, so that they start beside a dead disk, and see
# a new one. The parent must be on a shared mount, and the disk must be no symbolic link. Parents such as / or /var/lib are never given.
bindDiskParents: false
# The classes of some of those disks, such as {/mnt/a: ssd}. Later changes need `lockstep storage set`.
diskClasses: {}

# A machine's pod requests this much for each disk, and for a master.
memoryPerDaemonMiB: 512
# For its Java processes, such as "-Xmx1g -XX:MaxNewSize=128m". Raise memoryPerDaemonMiB with the heap.
jvmOptions: ""

# Each storage node saves the metadata every so many hours, and keeps the newest backups. With `keep: 0`, it makes none.
metadataBackups:
  hours: 6
  keep: 4
  # A directory that each node has, such as an NFS mount. A node uses a subdirectory of its name. Empty: metadata-backups in `dir`.
  dir: ""

# Whether to install the chart lockstep-csi, too, and its values.
driver: true
lockstep-csi:
  tokenSecret: lockstep-driver
