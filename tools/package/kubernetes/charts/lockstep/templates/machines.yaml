apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: lockstep
spec:
  # A pod is ready while its replicas are in step, so an update takes one machine at a time.
  updateStrategy:
    rollingUpdate: {maxUnavailable: 1}
  selector:
    matchLabels: {app.kubernetes.io/name: lockstep}
  template:
    metadata:
      labels: {app.kubernetes.io/name: lockstep}
    spec:
      hostNetwork: true
      serviceAccountName: lockstep
      priorityClassName: system-node-critical
      terminationGracePeriodSeconds: 120
      imagePullSecrets: {{ toJson .Values.global.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.selector }}
      tolerations: {{ toJson .Values.tolerations }}
      volumes:
        - name: machine
          hostPath: {path: {{ quote .Values.dir }}, type: DirectoryOrCreate}
        {{- range $index, $path := .Values.disks }}
        - name: disk-{{ $index }}
          hostPath: {path: {{ quote $path }}, type: Directory}
        {{- end }}
      containers:
        - name: machine
          image: {{ quote .Values.global.image }}
          command:
            - /usr/lib/lockstep/tools/package/kubernetes/machine
            {{- range .Values.disks }}
            - {{ print "--disk=" . | quote }}
            {{- end }}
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
          readinessProbe:
            exec: {command: [test, -e, /run/lockstep-ready]}
            periodSeconds: 5
            timeoutSeconds: 10
          resources:
            requests: {cpu: 250m, memory: 600Mi}
