{{- include "lockstep.checkMachines" . }}
{{- $backups := .Values.metadataBackups | default dict }}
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
      # Unlike those of version 0.3, this pod starts a master when the steward asks for one.
      annotations: {lockstep.io/takes-master: "true"}
    spec:
      {{- include "lockstep.pod" . | nindent 6 }}
      serviceAccountName: lockstep
      terminationGracePeriodSeconds: 120
      volumes:
        {{- include "lockstep.volumes" . | nindent 8 }}
        {{- with $backups.dir }}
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
          volumeMounts:
            - {name: machine, mountPath: {{ quote .Values.dir }}}
            {{- range $index, $path := .Values.disks }}
            - {name: disk-{{ $index }}, mountPath: {{ quote $path }}}
            {{- end }}
            {{- with $backups.dir }}
            - {name: backups, mountPath: {{ quote . }}}
            {{- end }}
          readinessProbe:
            exec: {command: [test, -e, /run/lockstep-ready]}
            periodSeconds: 5
            timeoutSeconds: 10
          resources:
            requests: {cpu: 250m, memory: 750Mi}
