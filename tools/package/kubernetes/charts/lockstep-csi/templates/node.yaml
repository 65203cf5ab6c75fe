apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: lockstep-csi-node
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: lockstep-csi-node}
  template:
    metadata:
      labels: {app.kubernetes.io/name: lockstep-csi-node}
    spec:
      {{- include "lockstep-csi.nodePod" . | nindent 6 }}
        - name: token
          secret:
            secretName: lockstep-csi-node-token
            # The pod waits until the Secret has these.
            items: [{key: token, path: token}, {key: token.masters, path: token.masters}]
      containers:
        - name: plugin
          {{- include "lockstep-csi.nodeContainer" . | nindent 10 }}
            - {name: token, mountPath: /etc/lockstep-csi, readOnly: true}
          {{- with .Values.node }}
          command:
            - /usr/lib/lockstep/tools/package/kubernetes/node-plugin
            - {{ clean .stateDir | quote }}
            - {{ print "--holder=" .stateDir "/holder.sock" | quote }}
            - {{ print "--endpoint=unix://" .kubeletDir "/plugins/csi.lockstep.io/csi.sock" | quote }}
            - {{ print "--register=" .kubeletDir "/plugins_registry/csi.lockstep.io.sock" | quote }}
            - --max-volumes={{ .maxVolumes }}
            - --node-id=$(NODE)
            - --token-file=/etc/lockstep-csi/token
          {{- end }}
          env:
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          resources:
            requests: {cpu: 10m, memory: 160Mi}
---
# The mounts end with this pod. So no upgrade replaces it, and it has neither a probe nor a limit of memory.
# The script upkeep marks it as up to date.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: lockstep-csi-holder
spec:
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: lockstep-csi-holder}
  template:
    metadata:
      labels: {app.kubernetes.io/name: lockstep-csi-holder}
    spec:
      {{- include "lockstep-csi.nodePod" . | nindent 6 }}
      containers:
        - name: holder
          {{- include "lockstep-csi.nodeContainer" . | nindent 10 }}
          command:
            - /usr/lib/lockstep/tools/package/kubernetes/holder
            - {{ print .Values.node.stateDir "/holder.sock" | quote }}
          resources:
            requests: {cpu: 250m, memory: {{ mul .Values.node.maxVolumes (.Values.node.memoryPerVolumeMiB | default 128) }}Mi}
