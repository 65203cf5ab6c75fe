# shellcheck shell=bash
# The scenarios of tools/ci/kubernetes with four nodes. Like the upgrade of a node pool, they go on as soon as Kubernetes lets them.
: "${charts:?} ${state:?}"

turn() { kubectl -n lockstep get configmap lockstep-turn -o jsonpath="{.data.$1}"; }
is_whole() { turn health | tee /dev/stderr | grep -x whole && all_daemons_listen; }
machine_pods() { kubectl -n lockstep get pods -l app.kubernetes.io/name=lockstep -o json | jq -r ".items[] | $1"; }
machines_with() { machine_pods "select(.spec.containers[0].image == \"localhost/lockstep:$1\").spec.nodeName"; }
count_with_is() { (($(machines_with "$1" | wc -l) == $2)); }
label_for_storage() { kubectl label node "$@" lockstep.io/storage=true; }

# deploy CHARTS TAG [OPTION...]
deploy() {
  helm upgrade --install lockstep "$1/lockstep" -n lockstep --create-namespace --set "global.image=localhost/lockstep:$2" \
    --set=lockstep-csi.{sidecars.{provisioner,resizer}=,node.maxVolumes=4} --wait --timeout=12m ${disks:+"--set=bindDiskParents=true,disks={$disks}"} "${@:3}" >/dev/null
}

# drain NODE [SECONDS]
drain() {
  step "draining $1"
  kubectl drain "$1" --ignore-daemonsets --delete-emptydir-data --timeout="${2:-600}s" &>"$KUBERNETES_WORK/drain.log" ||
    { tail -n 1 "$KUBERNETES_WORK/drain.log" >&2; return 1; }
}

# drain_waits NODE WHILE
drain_waits() {
  ! drain "$1" 30 || die "$1 was drained while $2"
  grep -q 'disruption budget' "$KUBERNETES_WORK/drain.log" || die "no budget has held the drain of $1"
  turn waiting | grep "^$1: ." || die "nothing says why $1 waits"
}

has_both_greetings() { (($(kubectl exec deployment/shared -- cat /data/greetings | wc -l) == 2)); }

# install_on_four CHARTS TAG
install_on_four() {
  label_for_storage --all
  deploy "$@"
  within 300 "three masters and four storage daemons run" all_daemons_listen
  step "installed"
  make_claim
  kubectl apply -f "$charts/../example.yaml"
  start_writers
  within 300 "the pods of the example share a file" has_both_greetings
  kubectl delete deployment shared
  check_commits
}

holders() { kubectl -n lockstep get pods -l app.kubernetes.io/name=lockstep-csi-holder -o jsonpath='{.items[*].metadata.uid}'; }
tokens_differ() {
  kubectl -n lockstep get secrets lockstep-driver lockstep-csi-node-token -o json |
    jq -e '[.items[].data.token // empty | @base64d | rtrimstr("\n")] | unique | length == 2'
}

scenario_upgrade() {
  local writers holders
  holders=$(holders)
  writers=$(ls "$KUBERNETES_WORK/commits")
  deploy "$charts" new --reset-then-reuse-values
  count_with_is new 4 || die "Helm has ended before all machines were upgraded"
  step "Helm has ended"
  # It refuses while any daemon or mount has the old version.
  within 200 "the feature level rises" admin cluster upgrade
  check_commits
  [[ $(ls "$KUBERNETES_WORK/commits") == "$writers" ]] || die "the upgrade has restarted a writer"
  [[ $(holders) == "$holders" ]] || die "the upgrade has replaced a holder"
  within 100 "the nodes get a token of their own" tokens_differ
}

replicas_on() {
  admin cluster status --output json 2>/dev/null | jq --arg node "$1" '[.daemons[] | select(.machine | split("_")[0] == $node).daemon] as $own |
    [.volumes[].sets[].members[] | select(.daemon | IN($own[]))] | length'
}
is_emptied() { [[ $(replicas_on "$1") == 0 ]] || { sleep 10; false; }; }

# is_refused VALUE=WRONG
is_refused() {
  local said
  ! said=$(deploy "$charts" new --dry-run=server --set "$1" 2>&1) || die "Helm takes $1"
  [[ $said == *": correct "* ]] || die "Helm refuses $1 for another reason: $said"
}

# The repair of the stopped machine's replicas makes the cluster whole again. Even so, no other machine may get the bad image.
scenario_bad_upgrade() {
  local stopped pods value
  for value in dir=/other selector.other=yes lockstep-csi.node.{stateDir=/other,selector.other=yes}; do is_refused "$value"; done
  admin cluster set --repair-after 1min
  # Two volumes leave no machine without a replica.
  admin volume create ballast
  pods=$(machine_pods .metadata.uid)
  # The timeout also applies to the pods that check the feature level. If one were slower, Helm would end before it changes anything.
  ! deploy "$charts" missing --timeout=20s --no-hooks 2>/dev/null || die "Helm takes the bad upgrade for a good one"
  within 200 "one machine gets the bad image" count_with_is missing 1
  stopped=$(machines_with missing)
  ! is_emptied "$stopped" || die "INCONCLUSIVE: $stopped has no replica to repair"
  within 400 "the replicas of $stopped are rebuilt elsewhere" is_emptied "$stopped"
  sleep 30
  check_commits
  step "rolling back"
  helm rollback lockstep -n lockstep --wait --timeout=8m
  count_with_is new 4 || die "the rollback has left a machine with the bad image"
  (($(machine_pods .metadata.uid | grep -cxF "$pods") == 3)) || die "more than one machine has been restarted"
  admin cluster set --repair-after 10min
}

scenario_drain() {
  local node masters
  IFS=, read -ra masters <<<"$(turn masters)"
  masters=("${masters[@]%_*}")
  step "switching ${masters[0]} off"
  stop_node "${masters[0]}"
  drain_waits "${masters[1]}" "${masters[0]} was off"
  start_node "${masters[0]}"
  drain "${masters[1]}"
  drain_waits "${masters[2]}" "${masters[1]} was drained"
  kubectl uncordon "${masters[2]}"
  for node in "${masters[1]}" $(running_nodes | grep -vx "${masters[1]}"); do
    drain "$node"
    check_commits
    stop_node "$node"
    start_node "$node"
    kubectl uncordon "$node"
  done
}

# As Karpenter does it: never while the pod has its annotation.
evict_guard() {
  kubectl -n lockstep get pod "lockstep-guard-$1" -o json | jq -e '.metadata.annotations["karpenter.sh/do-not-disrupt"] == null' &&
    kubectl create --raw "/api/v1/namespaces/lockstep/pods/lockstep-guard-$1/eviction" -f - \
      <<<"{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"lockstep-guard-$1\"}}"
}
waits_for() { turn waiting | grep "^$1: $2 "; }

scenario_taint() {
  local nodes
  mapfile -t nodes < <(running_nodes)
  kubectl taint node "${nodes[0]}" karpenter.sh/disrupted:NoSchedule
  within 200 "the guard of ${nodes[0]} is evicted" evict_guard "${nodes[0]}"
  kubectl taint node "${nodes[1]}" ToBeDeletedByClusterAutoscaler=1:NoSchedule
  within 60 "${nodes[1]} waits" waits_for "${nodes[1]}" "${nodes[0]}"
  ! evict_guard "${nodes[1]}" || die "two tainted nodes were let go"
  kubectl taint node "${nodes[1]}" ToBeDeletedByClusterAutoscaler-
  kubectl delete pods -l app=writer --field-selector "spec.nodeName=${nodes[0]}"
  stop_node "${nodes[0]}"
  start_node "${nodes[0]}"
  kubectl taint node "${nodes[0]}" karpenter.sh/disrupted-
}

# A fifth node stores nothing. Its mount outlives all the masters that it knew at first, and so must that mount's successor.
scenario_replace() {
  local node successor pool mount worker=node99
  pool=$(running_nodes)
  start_node $worker
  kubectl cordon $worker
  start_pod bystander 1000 'sleep infinity' $worker
  for node in $pool; do
    successor=node$((${node#node} + 4))
    drain "$node"
    check_commits
    destroy_node "$node"
    kubectl delete node "$node"
    start_node "$successor"
    label_for_storage "$successor"
  done
  within 600 "the cluster is whole" is_whole
  mount=$(on_node $worker find "$state/.lockstep/mounts" -name '*.ready' -printf %f)
  on_node $worker kill -KILL "${mount%.ready}"
  timeout 120 kubectl exec bystander -- dd if=/data/greetings of=/data/copy conv=fsync status=none ||
    die "the successor of a mount does not find the new cluster"
  kubectl delete pod bystander
  destroy_node $worker
  kubectl delete node $worker
}

scenario_reinstall() {
  local node
  for node in $(running_nodes); do
    drain "$node"
    check_commits
    destroy_node "$node"
    start_node "$node"
    kubectl uncordon "$node"
  done
}

scenario_addresses() {
  local node nodes
  nodes=$(running_nodes)
  for node in $nodes; do stop_node "$node"; done
  for node in $nodes; do start_node "$node" $((${node#node} + 50)); done
}

in_machine() { kubectl -n lockstep exec "$1" -- sh -c "cd /var/lib/lockstep; $2"; }
in_machines() { local pod; for pod in $(machine_pods .metadata.name); do in_machine "$pod" "$1" || return; done; }
no_masters() { [[ $(count_daemons) == '0 '* ]]; }

# As docs/kubernetes-storage.md has it. The commits after the backup must come back, too.
scenario_restore() {
  local pod
  pod=$(machine_pods .metadata.name | tail -n 1)
  # The first backup is older than the claim. A pod that has none makes one.
  in_machine "$pod" 'rm metadata-backups/*.backup'
  within 200 "$pod makes a backup" in_machine "$pod" 'ls metadata-backups/*.backup'
  check_commits
  stop_writers
  within 100 "the claim is unmounted" no_mounts
  in_machines 'touch hold'
  within 60 "all masters stop" no_masters
  in_machines 'rm -rf machine/master'
  in_machine "$pod" 'lockstep metadata restore metadata-backups/*.backup --data /var/lib/lockstep/machine/master'
  kubectl -n lockstep delete secret lockstep-driver
  in_machines 'rm hold'
  within 400 "the controller has the new token" controller ListVolumes {}
  start_writers
}

pod_on() { machine_pods "select(.spec.nodeName == \"$1\").metadata.name"; }
ports_are() { [[ $(on_node "$1" ss -Hltn | grep -oP ':\K1424\d' | sort | xargs) == "$2" ]]; }

scenario_disk() {
  local node old
  node=$(turn masters | sed 's/[_,].*//')
  old=$(admin cluster status --output json | jq -er --arg node "$node" '.daemons[] | select(.machine | split("_")[0] == $node).daemon')
  in_machine "$(pod_on "$node")" 'lockstep storage add /var/lib/disks/b'
  # A FUSE mount without a process fails each stat, like an XFS that has shut down.
  on_node "$node" sh -c 'LIBMOUNT_FORCE_MOUNT2=always mount -i -t fuse -o fd=9,rootmode=40000,user_id=0,group_id=0 dead /var/lib/disks/a 9<>/dev/fuse'
  kubectl -n lockstep delete pod "$(pod_on "$node")"
  within 200 "the master and the sound disk of $node start" ports_are "$node" '14240 14242'
  on_node "$node" sh -c 'umount -icl /var/lib/disks/a && mkdir /var/lib/new && mount --bind /var/lib/new /var/lib/disks/a'
  in_machine "$(pod_on "$node")" "lockstep storage add /var/lib/disks/a && lockstep storage remove --gone $old"
  on_node "$node" test -d /var/lib/new/lockstep || die "the pod does not see the new disk"
  kubectl -n lockstep wait --for=condition=Ready --timeout=5m "pod/$(pod_on "$node")"
}

play() {
  local began=$EPOCHSECONDS watcher=
  step "scenario $1"
  # These two stop all masters on purpose.
  [[ $1 == addresses || $1 == restore ]] || start_watcher
  "scenario_${1//-/_}"
  within 600 "the cluster is whole" is_whole
  check_commits
  [[ -z $watcher ]] || stop_watcher
  step "$1 has passed; the longest pause between two commits was $(longest_pause_since "$began") s"
}

# four_nodes SCENARIO...
four_nodes() {
  local scenario disks=
  [[ $* != *disk ]] || disks=/var/lib/disks/a
  if [[ $1 == upgrade ]]; then install_on_four "$KUBERNETES_WORK/release/tools/package/kubernetes/charts" release; else install_on_four "$charts" new; fi
  for scenario; do play "$scenario"; done
  # The last look is through new mounts, which have cached nothing.
  stop_writers
  within 100 "the claim is unmounted" no_mounts
  start_writers
  check_commits
  say "kubernetes: no commit is lost, and no call has failed: $*"
}
