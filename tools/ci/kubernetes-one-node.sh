# shellcheck shell=bash
# The scenario one-node of tools/ci/kubernetes: what the mount of a claim survives.
: "${charts:?} ${state:?} ${next_stamp:?}"

driver_values=(sidecars.{provisioner,resizer}'=' storageClass.parameters.replicas=1 'storageClass.mountOptions[0]=writeback=off')

# One connection, which ends at its first error. It prints the number of each commit when that has returned.
# shellcheck disable=SC2016
writer='coproc /sqlite/sqlite3 -bail -cmd "create table t (n integer primary key)" /data/db
for ((n = 1; ; n++)); do
  [[ ! -e /data/stop ]] || exit 0
  echo "insert into t values ($n); select $n;" >&"${COPROC[1]}"
  read -ru "${COPROC[0]}" confirmed
  echo "$confirmed"
done'

commits() { kubectl logs --tail=1 writer | grep -xE '[0-9]+'; }
has_more_than() { (($(commits) > $1)); }
goes_on() {
  local before
  before=$(commits) || die "the writer has failed: $1"
  within 90 "commits go on: $1" has_more_than $((before + 10))
  say "$(commits) commits: $1"
}

mount_process() { admin cluster status --output json | jq -e '.mounts | select(length == 1)[0].pid'; }
is_upgraded() {
  on_node node1 grep -r --include=stage.json "$next_stamp" "$state/stages" && on_node node1 grep -qz "$next_stamp" "/proc/$(mount_process)/environ"
}
is_inside_holder() {
  [[ $(on_node node1 readlink "/proc/$1/ns/mnt") == "$(kubectl -n lockstep exec ds/lockstep-csi-holder -- readlink /proc/self/ns/mnt)" ]]
}

disturb() {
  local mount
  # This node has no control groups, by which a real one kills all that a deleted pod has started.
  mount=$(mount_process)
  is_inside_holder "$mount" || die "the mount runs outside the holder's container"
  kubectl -n lockstep delete pod -l app.kubernetes.io/name=lockstep-csi-node
  goes_on "the plugin was deleted"

  helm upgrade driver "$charts/lockstep-csi" -n lockstep --reuse-values --set global.image=localhost/lockstep:next >/dev/null
  within 400 "the mount runs the next version" is_upgraded
  goes_on "the chart and the mount were upgraded"

  mount=$(mount_process)
  is_inside_holder "$mount" || die "the upgraded mount runs outside the holder's container"
  on_node node1 kill -KILL "$mount"
  goes_on "the mount was killed"

  within 100 "the claim grows" controller ControllerExpandVolume "{\"volume_id\": $handle, \"capacity_range\": {\"required_bytes\": 2147483648}}"
  goes_on "the claim has grown"
  kubectl exec reader -- df -h /data | grep -E ' 2\.0G .*%' || die "the pod does not see the new size"
}

has_all_commits() {
  local found
  found=$(kubectl exec "$1" -- /sqlite/sqlite3 /data/db 'pragma integrity_check; select count(*), max(n) from t')
  [[ $found == $'ok\n'"$confirmed|$confirmed" ]] || die "$confirmed commits were confirmed, and the $1 finds: $found"
}

# The reader stays, so the kubelet still counts the volume as staged when the next pod comes.
delete_holder() {
  local mount
  mount=$(mount_process)
  kubectl -n lockstep delete pod -l app.kubernetes.io/name=lockstep-csi-holder
  within 30 "the holder has stopped its mount" on_node node1 test ! -d "/proc/$mount"
  start_pod successor 1003 'sleep infinity'
  has_all_commits successor
}

end_pods() {
  kubectl delete pods --all
  within 100 "the volume is unmounted" no_mounts
}

one_node() {
  start_node node1
  kubectl label node node1 lockstep.io/storage=true topology.kubernetes.io/zone=east

  say "the cluster alone, and the driver's chart as for an outside cluster"
  helm install lockstep "$charts/lockstep" -n lockstep --create-namespace --set driver=false --wait --timeout=7m >/dev/null
  kubectl -n lockstep get secret lockstep-driver -o json | jq -r '.data.token | @base64d' >token
  helm install driver "$charts/lockstep-csi" -n lockstep --set-file token=token "${driver_values[@]/#/--set=}" >/dev/null
  admin doctor --no-fuse
  make_claim
  handle=$(kubectl get pv pvc-shared -o json | jq .spec.csi.volumeHandle)
  start_pod writer 1001 "$writer"
  start_pod reader 1002 'sleep infinity'
  within 90 "the first commit" has_more_than 0
  disturb
  kubectl exec reader -- touch /data/stop
  kubectl wait --for=jsonpath='{.status.phase}=Succeeded' --timeout=90s pod/writer
  confirmed=$(commits)
  has_all_commits reader
  delete_holder
  end_pods

  say "uninstalling both, and then one chart for all"
  helm uninstall -n lockstep driver lockstep
  within 200 "all pods have ended" no_pods -n lockstep
  helm install lockstep "$charts/lockstep" -n lockstep "${driver_values[@]/#/--set=lockstep-csi.}" --wait --timeout=7m >/dev/null
  start_pod reader 1002 'sleep infinity'
  has_all_commits reader
  end_pods
  controller DeleteVolume "{\"volume_id\": $handle}" >/dev/null
  [[ $(controller ListVolumes {} | jq -c .) == {} ]] || die "the volume is left"
  say "kubernetes: all $confirmed commits are there, and no call has failed"
}
