# shellcheck shell=bash
# What judges the scenarios of four nodes in tools/ci/kubernetes: two writers, and a watcher of the daemons. Neither asks Lockstep for
# its opinion. Their records lie outside the nodes, and so outlive them.

# Runs in a pod, with one connection, which ends at its first error. It records each commit when that has returned.
write_slowly() {
  local name=${NODE:?}-$SRANDOM stopping='' row
  trap 'stopping=1' TERM
  coproc { /sqlite/sqlite3 -bail -cmd '.timeout 600000' /data/db 2>&1; }
  exec 3<&"${COPROC[0]}" 4>&"${COPROC[1]}"
  echo 'create table if not exists t (n integer primary key, writer text);' >&4
  until [[ -n $stopping ]]; do
    echo "insert into t (writer) values ('$name'); select last_insert_rowid();" >&4
    read -ru 3 row
    [[ $row =~ ^[0-9]+$ ]] || { echo "$name: ${row:-SQLite has ended}" >"/commits/$name.failure"; return 1; }
    echo "$row|$name $EPOCHSECONDS" >>"/commits/$name.rows"
    sleep 3
  done
}

# A drain moves a writer to another node.
start_writers() {
  kubectl apply -f - <<END
apiVersion: apps/v1
kind: Deployment
metadata: {name: writers}
spec:
  replicas: 2
  selector: {matchLabels: {app: writer}}
  template:
    metadata: {labels: {app: writer}}
    spec:
      dnsPolicy: Default
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: writer}}}]
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 2000}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: shared}}
        - {name: commits, hostPath: {path: "$KUBERNETES_WORK/commits"}}
      containers:
        - name: one
          image: localhost/sqlite:1
          command: [bash, -c, $(jq -Rs . <<<"$(declare -f write_slowly); write_slowly")]
          env: [{name: LD_LIBRARY_PATH, value: /sqlite}, {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          volumeMounts: [{name: data, mountPath: /data}, {name: commits, mountPath: /commits}]
END
}

stop_writers() { kubectl delete deployment writers --cascade=foreground --timeout=3m; }

listeners() {
  local node
  for node in "$KUBERNETES_WORK"/nodes/*/pid; do nsenter --target "$(<"$node")" --net ss -Hltn || true; done 2>/dev/null
}
# Prints how many masters and storage daemons listen.
count_daemons() { listeners | awk '/:14240 / { masters++ } /:14241 / { disks++ } END { print masters + 0, disks + 0 }'; }
all_daemons_listen() { count_daemons | tee /dev/stderr | grep -x '3 4'; }

# A daemon takes longer to restart than the watcher sleeps.
start_watcher() {
  while true; do echo "$EPOCHSECONDS $(count_daemons)"; sleep 0.5; done >"$KUBERNETES_WORK/daemons" &
  watcher=$!
}

stop_watcher() {
  kill "$watcher" || die "the watcher has ended early"
  nothing_has_failed
  awk '$2 < 3 || $3 < 4 { seen = 1 } END { exit !seen }' "$KUBERNETES_WORK/daemons" ||
    die "INCONCLUSIVE: the watcher has seen no daemon down"
}

nothing_has_failed() {
  ! grep -rh --include='*.failure' . "$KUBERNETES_WORK/commits" || die "a writer has failed"
  [[ -e $KUBERNETES_WORK/daemons ]] || return 0
  awk '$2 < 2 || $3 < 3 { print "at " $1 ", " $2 " masters and " $3 " storage daemons ran"; exit 1 }' "$KUBERNETES_WORK/daemons" ||
    die "two machines were down at once"
}

commits_since() { awk -v since="$1" '$2 > since' "$KUBERNETES_WORK"/commits/*.rows; }
two_nodes_commit_since() { (($(commits_since "$1" | grep -oE 'node[0-9]+' | sort -u | wc -l) >= 2)); }
longest_pause_since() { commits_since "$1" | sort -nk2 | awk 'last && $2 - last > most { most = $2 - last } { last = $2 } END { print most + 0 }'; }

# Waits for new commits from two nodes, and then looks for all confirmed ones in the database.
check_commits() {
  local rows found lost
  nothing_has_failed
  within 400 "pods on two nodes commit" two_nodes_commit_since "$EPOCHSECONDS"
  rows=$(commits_since 0 | cut -d' ' -f1 | sort)
  found=$(kubectl exec deployment/writers -- /sqlite/sqlite3 -cmd '.timeout 120000' /data/db 'pragma integrity_check; select * from t')
  [[ $found == $'ok\n'* ]] || die "the database is damaged: $(head <<<"$found")"
  lost=$(comm -23 - <(sort <<<"$found") <<<"$rows")
  [[ -z $lost ]] || die "confirmed commits are lost: $lost"
  nothing_has_failed
  step "all $(wc -l <<<"$rows") commits are there"
}
