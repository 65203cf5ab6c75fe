{{- include "lockstep.checkMachines" . }}
{{- $backups := .Values.metadataBackups | default dict }}
{{- $backupMount := $backups.dir | default "" }}
{{- if hasKey (include "lockstep.paths" . | fromJson) (clean $backupMount) }}{{ $backupMount = "" }}{{ end }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: lockstep
spec:
  # The steward deletes each pod when the cluster can spare it. A rolling update would delete all unready pods at once.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: lockstep}
  template:
    metadata:
      labels: {app.kubernetes.io/name: lockstep}
      # A steward of version 0.6 gives masters only to pods with this annotation.
      annotations: {lockstep.io/takes-master: "true"}
    spec:
      {{- include "lockstep.pod" . | nindent 6 }}
      serviceAccountName: lockstep
      terminationGracePeriodSeconds: 120
      volumes:
        {{- include "lockstep.volumes" . | nindent 8 }}
        {{- with $backupMount }}
        - name: backups
          hostPath: {path: {{ quote . }}, type: Directory}
        {{- end }}
      containers:
        - name: machine
          image: {{ quote .Values.global.image }}
          command:
            - /usr/lib/lockstep/tools/package/kubernetes/machine
            {{- $classes := .Values.diskClasses | default dict }}
            {{- range keys $classes }}
            {{- if not (has . $.Values.disks) }}{{ fail (print "diskClasses names " . ", expected one of disks") }}{{ end }}
            {{- end }}
            {{- range .Values.disks }}
            - {{ print "--disk=" (list . (get $classes .) | compact | join ":") | quote }}
            {{- end }}
            - {{ print "--backup-dir=" (empty $backups.dir | ternary (print .Values.dir "/metadata-backups") (print $backups.dir "/$(NODE)")) | quote }}
            - --backup-hours={{ dig "hours" 6 $backups }}
            - --backup-keep={{ dig "keep" 4 $backups }}
          env:
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: ADDRESS, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            - {name: MACHINE_DIR, value: {{ print .Values.dir "/machine" | quote }}}
            - {name: CLUSTER_SECRET, value: lockstep-cluster}
            - {name: DRIVER_SECRET, value: {{ index .Values "lockstep-csi" "tokenSecret" | quote }}}
            {{- with .Values.jvmOptions }}
            - {name: LOCKSTEP_JVM_OPTS, value: {{ quote . }}}
            {{- end }}
          volumeMounts:
            {{- include "lockstep.volumeMounts" (list . false) | trim | nindent 12 }}
            {{- with $backupMount }}
            - {name: backups, mountPath: {{ quote . }}}
            {{- end }}
          readinessProbe:
            exec: {command: [test, -e, /run/lockstep-ready]}
            periodSeconds: 5
            timeoutSeconds: 10
          resources:
            {{- /* Any node may get a master. The process that starts the daemons needs the 128 MiB. */}}
            {{- $daemons := .Values.disks | default list | len | max 1 | add1 }}
            requests: {cpu: 250m, memory: {{ mul $daemons (.Values.memoryPerDaemonMiB | default 512) | add 128 }}Mi}
