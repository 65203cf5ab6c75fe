global:
  # As tools/package/image names it.
  image: localhost/lockstep:0.4.0
  imagePullSecrets: []

# The nodes that store data. The first three also run a master.
selector:
  lockstep.io/storage: "true"
tolerations: []
# On each of them. It has the node's certificate, its master, and without `disks` its replicas.
dir: /var/lib/lockstep
# Where disks are mounted, the same on each node. Only a node that joins takes them; later ones need `lockstep storage add`.
disks: []

# Whether to install the chart lockstep-csi, too, and its values.
driver: true
lockstep-csi:
  tokenSecret: lockstep-driver
