# shellcheck shell=bash
# What the scenarios of tools/ci/kubernetes share: images, claims and pods.
: "${top:?}"
# shellcheck source=tools/scripts/common.sh
source "$top/tools/scripts/common.sh"
# shellcheck source=tools/ci/kubernetes-node.sh
source "$top/tools/ci/kubernetes-node.sh"

charts=$top/tools/package/kubernetes/charts
state=/var/lib/lockstep-csi
next_stamp=99991231.000000.00000000
# About twenty Java processes share the cores of one machine.
light_jvm='-XX:TieredStopAtLevel=1 -XX:C1MaxInlineSize=6 -XX:CompileThresholdScaling=3 -XX:-UsePerfData -XX:-UseTransparentHugePages'
light_jvm+=' -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote -XX:Tier3InvocationThreshold=200'

# add_test_images ARCHIVE TAG: the image also gets the name localhost/lockstep:TAG. From "new" come two more: one with another version,
# and one with SQLite for the pods.
add_test_images() (
  cd "$(mktemp -d -p "$KUBERNETES_WORK")" || exit
  mkdir layout sqlite
  tar -xf "$1" -C layout
  image=layout:$(umoci list --layout layout)
  umoci config --image "$image" --config.env "LOCKSTEP_JVM_OPTS=$light_jvm"
  umoci tag --image "$image" "localhost/lockstep:$2"
  if [[ $2 == new ]]; then
    echo $next_stamp >stamp
    umoci insert --image "$image" --tag localhost/lockstep:next stamp /usr/lib/lockstep/product/lib/stamp
    ldd /usr/bin/sqlite3 | grep -oE '/\S+/lib(sqlite3|readline)\S+' | xargs cp -L -t sqlite /usr/bin/sqlite3
    umoci insert --image "$image" --tag localhost/sqlite:1 sqlite /sqlite
  fi
  tar -C layout -cf "$2.tar" .
  rm -r layout
  add_image "$2.tar"
)

step() { say "$((SECONDS / 60)) min $((SECONDS % 60)) s: $*"; }
admin() { kubectl -n lockstep exec ds/lockstep -- lockstep "$@"; }
no_pods() { local left; left=$(kubectl get pods "$@" -o name) && [[ -z $left ]]; }
no_mounts() {
  local node
  for node in $(running_nodes); do
    ! on_node "$node" grep -e fuse.lockstep -e fuseblk.lockstep /proc/mounts && ! on_node "$node" find "$state/stages" -mindepth 1 | grep . || return
  done
}

# controller METHOD JSON: as a sidecar in its pod would call it.
controller() {
  local pod
  pod=$(kubectl get pods -A -l app.kubernetes.io/name=lockstep-csi-controller \
    -o jsonpath='{.items[0].spec.nodeName}/lib/kubelet/pods/{.items[0].metadata.uid}') || return
  # The path of a socket must be short.
  ln -sfT "$KUBERNETES_WORK/nodes/$pod/volumes/kubernetes.io~empty-dir/socket" /run/controller || return
  grpcurl -plaintext -max-time 60 -import-path "$top/csi/src/main/protobuf" -proto csi.proto -d "$2" \
    unix:///run/controller/csi.sock "csi.v1.Controller/$1"
}

# provision CLAIM: makes what the provisioner would make for it.
provision() {
  local claim bytes class volume
  claim=$(kubectl get pvc "$1" -o json) || return
  bytes=$(jq -r .spec.resources.requests.storage <<<"$claim" | numfmt --from=auto) || return
  class=$(kubectl get storageclass "$(jq -r .spec.storageClassName <<<"$claim")" -o json) || return
  volume=$(controller CreateVolume "$(jq --arg name "pvc-$1" --arg bytes "$bytes" '{$name, capacity_range: {required_bytes: $bytes}, parameters,
    volume_capabilities: [{mount: {mount_flags: .mountOptions}, access_mode: {mode: "MULTI_NODE_MULTI_WRITER"}}]}' <<<"$class")") || return
  jq --argjson class "$class" --argjson made "$volume" '{apiVersion, kind: "PersistentVolume", metadata: {name: "pvc-\(.metadata.name)"}, spec: {
    accessModes: .spec.accessModes, capacity: .spec.resources.requests, claimRef: (.metadata | {namespace, name, uid}),
    storageClassName: $class.metadata.name, mountOptions: $class.mountOptions,
    csi: {driver: $class.provisioner, volumeHandle: $made.volume.volumeId, volumeAttributes: $made.volume.volumeContext}}}' <<<"$claim" |
    kubectl apply -f -
}

# The claim of the manual's example.
make_claim() {
  sed '/^---/,$d' "$charts/../example.yaml" | kubectl apply -f -
  within 400 "the controller answers" controller ListVolumes {}
  provision shared
  # A kubelet that has not found the driver would wait for up to two minutes before it tries again.
  kubectl wait csinodes --all --for=jsonpath='{.spec.drivers[0].name}=csi.lockstep.io' --timeout=5m >/dev/null
}

# start_pod NAME USER SCRIPT [NODE]
start_pod() {
  kubectl apply -f - <<END
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  nodeName: "${4:-}"
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  securityContext: {runAsUser: $2, runAsGroup: $2, fsGroup: 2000}
  volumes: [{name: data, persistentVolumeClaim: {claimName: shared}}]
  containers:
    - name: one
      image: localhost/sqlite:1
      command: [bash, -euo, pipefail, -c, $(jq -Rs . <<<"$3")]
      env: [{name: LD_LIBRARY_PATH, value: /sqlite}]
      volumeMounts: [{name: data, mountPath: /data}]
END
  kubectl wait --for=condition=Ready --timeout=400s "pod/$1"
}

explain() {
  kubectl get pods -A -o wide || true
  kubectl events -A --types=Warning | tail -n 20 || true
  kubectl -n lockstep get configmap lockstep-turn -o yaml || true
  tail -n 15 "$KUBERNETES_WORK"/nodes/*/{node.log,log/pods/*/*/*.log,lib/lockstep-csi/stages/*/mount.log} || true
}

# shellcheck source=tools/ci/kubernetes-one-node.sh
source "$top/tools/ci/kubernetes-one-node.sh"
# shellcheck source=tools/ci/kubernetes-watchers.sh
source "$top/tools/ci/kubernetes-watchers.sh"
# shellcheck source=tools/ci/kubernetes-four-nodes.sh
source "$top/tools/ci/kubernetes-four-nodes.sh"
