# shellcheck shell=bash
# A Kubernetes on one machine, for tools/ci/kubernetes. Sourced after common.sh. Its files are in KUBERNETES_WORK.
#
# The control plane runs in the caller's namespaces, beside a bridge. Each node has namespaces of its own inside those, with a real
# kubelet and containerd. Nodes and pods share one subnet, which leads nowhere else. There is no DNS and no kube-proxy.

node_tools=${KUBERNETES_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/lockstep/kubernetes}
node_library=$(readlink -f "${BASH_SOURCE[0]}")
subnet=198.18
api_address=$subnet.0.1
PATH+=:$node_tools/bin:$node_tools/debian/usr/bin

install_node() {
  local version=1.34.3
  if [[ ! -x $node_tools/bin/grpcurl ]]; then
    has micromamba || die "please install micromamba, which gets Kubernetes from conda-forge"
    say "installing from conda-forge into $node_tools: Kubernetes $version, etcd, Helm, grpcurl"
    micromamba create -qy -p "$node_tools" -c conda-forge kubernetes-{server,node,client}=$version etcd kubernetes-helm grpcurl >&2
  fi
  [[ ! -x $node_tools/debian/usr/sbin/runc ]] || return 0
  # Installed, containerd would start as a service of this machine.
  say "unpacking into $node_tools: containerd, runc, CNI plugins, busybox"
  mkdir -p "$node_tools/debian"
  (
    cd "$node_tools/debian" && apt-get -qq download busybox-static containerd containernetworking-plugins runc || exit
    for package in ./*.deb; do dpkg-deb -x "$package" . && rm "$package"; done
  )
}

# within SECONDS WHAT COMMAND...: repeats the command until it succeeds.
within() {
  local end=$((SECONDS + $1)) output
  until output=$("${@:3}" 2>&1); do
    ((SECONDS < end)) || { echo "$output" >&2; die "not within $1 s: $2"; }
    sleep 2
  done
}

in_background() { "$@" &>"$1.log" & }

use_kubernetes() {
  export PATH=$KUBERNETES_WORK/bin:$node_tools/debian/usr/bin:$node_tools/bin:$PATH KUBERNETES_TOOLS=$node_tools
  export HOME=$KUBERNETES_WORK KUBECONFIG=$KUBERNETES_WORK/kubeconfig
  unset "${!XDG_@}" "${!HELM_@}" "${!CONTAINERD_@}" {http,https}_proxy {HTTP,HTTPS}_PROXY
}

# A kubelet changes control groups and sysctls, which belong to the whole machine. So it finds them read-only, or as plain files.
isolate() {
  local place setting
  (($$ == 1)) || die "Kubernetes needs namespaces of its own"
  for place in $(findmnt --list --noheadings --types cgroup,cgroup2 --output TARGET); do mount -o remount,bind,ro "$place"; done
  # The copies in this namespace would keep the machine's own mounts from ending.
  umount --all --types fuse.lockstep,fuseblk.lockstep --lazy --internal-only --no-canonicalize
  mount --bind /proc/sys /proc/sys
  mount -o remount,bind,ro /proc/sys
  for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
    echo "${setting#*=}" >"${setting#*/}"
    mount --bind "${setting#*/}" "/proc/sys/${setting%=*}"
  done
  mount -t tmpfs none /run
  for place in lib log; do mkdir -p "$place" && mount --bind "$place" "/var/$place"; done
  ip link set lo up
}

# make_bridge NUMBER: without a hardware address of its own, a bridge would change it as ports come and go.
make_bridge() {
  ip link add br0 address "$(printf '02:00:00:00:00:%02x' "$1")" type bridge
  ip address add "$subnet.$1.1/16" dev br0
  ip link set br0 up
}

configure_control_plane() {
  mkdir bin nodes
  # shellcheck disable=SC2016
  printf '#!/bin/sh\nexec "%s" --rootless=true "$@"\n' "$node_tools/debian/usr/sbin/runc" >bin/runc
  chmod +x bin/runc
  openssl genrsa -out accounts.key 2048
  echo secret,admin,1,system:masters >tokens
  cat >kubeconfig <<END
clusters: [{name: one, cluster: {server: "https://$api_address", insecure-skip-tls-verify: true}}]
users: [{name: one, user: {token: secret}}]
contexts: [{name: one, context: {cluster: one, user: one}}]
current-context: one
END
  chmod 600 kubeconfig
}

# The image of each pod's sandbox, and a stand-in for that of the manual's example.
make_small_images() {
  local image=small:docker.io/library/busybox:1.36
  mkdir busybox
  find "$node_tools/debian" -path '*/bin/busybox' -exec cp {} busybox \;
  busybox/busybox --install busybox
  umoci init --layout small
  umoci new --image $image
  umoci insert --image $image busybox /bin
  umoci config --image $image --tag localhost/pause:1 --config.entrypoint={/bin/sleep,1000000}
  tar -C small -cf small.tar .
  add_image small.tar
}

# All processes end with this shell, the first process of their namespace.
start_control_plane() {
  cd "$KUBERNETES_WORK" || return
  isolate
  make_bridge 0
  # The address of the service "kubernetes".
  ip address add 198.51.100.1/32 dev lo
  configure_control_plane
  in_background etcd --data-dir etcd --unsafe-no-fsync --{listen,advertise}-client-urls=http://127.0.0.1:2379 --listen-peer-urls=http://127.0.0.1:2380
  in_background kube-apiserver --etcd-servers=http://127.0.0.1:2379 --secure-port=443 --advertise-address=$api_address --cert-dir=certs \
    --token-auth-file=tokens --authorization-mode=RBAC --allow-privileged --service-cluster-ip-range=198.51.100.0/24 \
    --service-account-issuer=one --service-account-{,signing-}key-file=accounts.key --kubelet-preferred-address-types=InternalIP
  make_small_images
  within 200 "the API server answers" kubectl get --raw /readyz
  in_background kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 --flex-volume-plugin-dir="$PWD/flex" \
    --root-ca-file=certs/apiserver.crt
  in_background kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
}

# configure_node ADDRESS
configure_node() {
  mkdir -p cni
  cat >cni/pods.conf <<END
{"cniVersion": "0.3.1", "name": "pods", "type": "bridge", "bridge": "br0", "ipam": {"type": "host-local", "subnet": "$subnet.0.0/16",
  "rangeStart": "${1%.*}.2", "rangeEnd": "${1%.*}.254", "gateway": "$api_address", "routes": [{"dst": "198.51.100.0/24"}]}}
END
  cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
sandbox_image = "localhost/pause:1"
cni = {bin_dir = "$node_tools/debian/usr/lib/cni", conf_dir = "$PWD/cni"}
END
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $1
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupsPerQOS: false
enforceNodeAllocatable: []
evictionHard: {nodefs.available: 1%, imagefs.available: 1%}
failSwapOn: false
imageGCHighThresholdPercent: 100
makeIPTablesUtilChains: false
oomScoreAdj: 0
protectKernelDefaults: true
resolvConf: ""
volumePluginDir: $PWD/flex
END
}

# run_node NAME NUMBER: the first process of a node.
run_node() {
  local address=$subnet.$2.1
  isolate
  mount --make-rshared /
  mkdir -p /var/lib/disks/{a,b}
  hostname "$1"
  make_bridge "$2"
  within 60 "$1 has its cable" ip link set eth0 master br0 up
  ip route add default via $api_address
  configure_node "$address"
  in_background containerd -c containerd.toml
  within 60 "containerd answers on $1" ctr version
  in_background kubelet --kubeconfig="$KUBECONFIG" --config=kubelet.yaml --node-ip="$address" --housekeeping-interval=1m
  wait
}

running_nodes() { find "$KUBERNETES_WORK/nodes" -maxdepth 2 -name pid -printf '%P\n' | cut -d/ -f1 | sort; }
node_pid() { cat "$KUBERNETES_WORK/nodes/$1/pid"; }

# on_node NAME COMMAND...
on_node() {
  local pid
  pid=$(node_pid "$1") && nsenter --target "$pid" --net --mount --uts --ipc --pid env -C "$PWD" "${@:2}"
}

# Unpacking the images for each new node would take longer than all the rest of its start. Only the databases ever change.
copy_images() {
  local database
  mkdir lib
  cp -al "$KUBERNETES_WORK/lib/containerd" lib
  for database in lib/containerd/*/*.db; do cp --remove-destination "$KUBERNETES_WORK/$database" "$database"; done
}

# start_node NAME [NUMBER]: with the disk that it had, if any. NUMBER makes its address, and is by default the one in its name.
start_node() (
  number=${2:-${1//[^0-9]/}}
  [[ $number =~ ^[1-9][0-9]?$ ]] || die "the node $1 needs a number from 1 to 99"
  mkdir -p "$KUBERNETES_WORK/nodes/$1" && cd "$KUBERNETES_WORK/nodes/$1" || exit
  [[ ! -e pid ]] || die "$1 runs already"
  [[ -d lib ]] || copy_images
  # shellcheck disable=SC2016
  setsid unshare --net --mount --uts --ipc --pid --fork --kill-child --mount-proc bash -euo pipefail -c \
    'source "${0%/*}/../scripts/common.sh"; source "$0"; run_node "$@"' "$node_library" "$1" "$number" </dev/null &>node.log &
  within 30 "$1 starts" pgrep --parent $!
  pgrep --parent $! >pid
  ip link add "to-$(<pid)" up master br0 type veth peer name eth0 netns "$(<pid)"
  within 300 "the kubelet of $1 answers" on_node "$1" curl -fsS --max-time 5 http://127.0.0.1:10248/healthz
  within 200 "$1 is ready" kubectl wait --for=condition=Ready "node/$1"
)

# start_nodes NAME...
start_nodes() {
  local each starting=()
  for each; do start_node "$each" & starting+=($!); done
  for each in "${starting[@]}"; do wait "$each"; done
}

# stop_node NAME: pulls its cable, and kills its processes.
stop_node() {
  local pid
  pid=$(node_pid "$1") || return
  ip link delete "to-$pid"
  kill -KILL "$pid"
  within 100 "$1 has stopped" test ! -d "/proc/$pid"
  rm "$KUBERNETES_WORK/nodes/$1/pid"
}

# destroy_node NAME: also erases its disk. Kubernetes goes on listing the node.
destroy_node() { stop_node "$1" && rm -rf --one-file-system "$KUBERNETES_WORK/nodes/$1"; }

# add_image ARCHIVE: for all nodes, also for later ones.
add_image() (
  for node in $(running_nodes); do on_node "$node" ctr -n k8s.io images import - <"$1" >/dev/null || exit; done
  printf 'version = 2\ndisabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.grpc.v1.cri"]\n' >/run/containerd.toml
  containerd -c /run/containerd.toml &>/var/log/containerd.log &
  trap 'kill $!; wait' EXIT
  within 60 "containerd answers" ctr version
  ctr -n k8s.io images import "$1" >/dev/null
)
