# shellcheck shell=bash
# A Kubernetes of one node, for tools/ci/kubernetes. Sourced after common.sh.

node_tools=${XDG_CACHE_HOME:-$HOME/.cache}/lockstep/kubernetes
node_address=192.0.2.1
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
  local end=$((SECONDS + $1))
  until "${@:3}" &>last-try.log; do
    ((SECONDS < end)) || { cat last-try.log >&2; die "not within $1 s: $2"; }
    sleep 2
  done
}

# A kubelet changes control groups and sysctls, which belong to the whole machine. So it finds them read-only, or as plain files.
isolate_node() {
  local place setting
  (($$ == 1)) || die "the node needs namespaces of its own"
  for place in $(findmnt --list --noheadings --types cgroup,cgroup2 --output TARGET); do mount -o remount,bind,ro "$place"; done
  # The copies in this namespace would keep the machine's own mounts from ending.
  umount --all --types fuse.lockstep --lazy --internal-only --no-canonicalize
  mount --bind /proc/sys /proc/sys
  mount -o remount,bind,ro /proc/sys
  for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
    echo "${setting#*=}" >"${setting#*/}"
    mount --bind "${setting#*/}" "/proc/sys/${setting%=*}"
  done
  mount -t tmpfs none /run
  for place in lib log; do mkdir "$place" && mount --bind "$place" "/var/$place"; done
  mount --make-rshared /
  hostname node1
  ip link set lo up
  ip link add br0 type bridge
  ip address add "$node_address/24" dev br0
  ip link set br0 up
  # The address of the service "kubernetes". No kube-proxy runs.
  ip address add 198.51.100.1/32 dev lo
}

configure_node() {
  mkdir bin cni
  # shellcheck disable=SC2016
  printf '#!/bin/sh\nexec "%s" --rootless=true "$@"\n' "$node_tools/debian/usr/sbin/runc" >bin/runc
  chmod +x bin/runc
  export PATH=$PWD/bin:$node_tools/debian/usr/bin:$node_tools/bin:$PATH HOME=$PWD KUBECONFIG=$PWD/kubeconfig
  unset "${!XDG_@}" {http,https}_proxy {HTTP,HTTPS}_PROXY
  openssl genrsa -out accounts.key 2048
  echo secret,admin,1,system:masters >tokens
  echo '{"cniVersion": "0.3.1", "name": "none", "type": "loopback"}' >cni/none.conf
  cat >kubeconfig <<END
clusters: [{name: one, cluster: {server: "https://127.0.0.1", insecure-skip-tls-verify: true}}]
users: [{name: one, user: {token: secret}}]
contexts: [{name: one, context: {cluster: one, user: one}}]
current-context: one
END
  chmod 600 kubeconfig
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
address: $node_address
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

import_image() { ctr -n k8s.io images import - >/dev/null; }

import_pause() {
  local image=pause:localhost/pause:1
  umoci init --layout pause
  umoci new --image $image
  umoci insert --image $image "$node_tools/debian/bin/busybox" /busybox
  umoci config --image $image --config.entrypoint={/busybox,sleep,1000000}
  tar -C pause -cf - . | import_image
}

in_background() { "$@" &>"$1.log" & }

# In the current directory. Its processes end with this shell, the first process of their namespace.
start_node() {
  isolate_node
  configure_node
  in_background containerd -c containerd.toml
  in_background etcd --data-dir etcd --unsafe-no-fsync --{listen,advertise}-client-urls=http://127.0.0.1:2379 --listen-peer-urls=http://127.0.0.1:2380
  in_background kube-apiserver --etcd-servers=http://127.0.0.1:2379 --secure-port=443 --advertise-address=$node_address --cert-dir=certs \
    --token-auth-file=tokens --authorization-mode=RBAC --allow-privileged --service-cluster-ip-range=198.51.100.0/24 \
    --service-account-issuer=one --service-account-{,signing-}key-file=accounts.key --kubelet-preferred-address-types=InternalIP
  within 200 "the API server answers" kubectl get --raw /readyz
  import_pause
  in_background kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 --flex-volume-plugin-dir="$PWD/flex" \
    --root-ca-file=certs/apiserver.crt
  in_background kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
  in_background kubelet --kubeconfig=kubeconfig --config=kubelet.yaml --node-ip=$node_address
  within 200 "the node is ready" kubectl wait --for=condition=Ready node/node1
}
