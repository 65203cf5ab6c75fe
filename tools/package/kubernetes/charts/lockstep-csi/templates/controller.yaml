{{- $controller := .Values.controller | default dict }}
{{- $sidecars := list "provisioner" "resizer" }}
{{- if .Capabilities.APIVersions.Has "snapshot.storage.k8s.io/v1" }}
{{- $sidecars = append $sidecars "snapshotter" }}
{{- end -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: lockstep-csi-controller
spec:
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/name: lockstep-csi-controller}
  template:
    metadata:
      labels: {app.kubernetes.io/name: lockstep-csi-controller}
    spec:
      # It reaches the masters as the mounts do, and opens no port.
      hostNetwork: true
      serviceAccountName: lockstep-csi-controller
      priorityClassName: system-cluster-critical
      imagePullSecrets: {{ toJson .Values.global.imagePullSecrets }}
      nodeSelector: {{ include "lockstep-csi.selector" (list . ($controller.selector | default .Values.node.selector)) }}
      tolerations: {{ toJson ($controller.tolerations | default list) }}
      # Root on its node can read the token that deletes volumes. Storage nodes have the cluster's keys anyway.
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              preference:
                matchExpressions: [{key: lockstep.io/storage, operator: In, values: ["true"]}]
      securityContext: {runAsUser: 65534, runAsGroup: 65534}
      volumes:
        - {name: socket, emptyDir: {}}
        - {name: for-nodes, emptyDir: {medium: Memory}}
        - name: token
          secret:
            secretName: {{ .Values.tokenSecret | default "lockstep-csi-token" | quote }}
      containers:
        - name: plugin
          image: {{ quote .Values.global.image }}
          command:
            - lockstep
            - csi
            - --only=controller
            - --endpoint=unix:///csi/csi.sock
            - --token-file=/etc/lockstep-csi/token
            - --write-node-token=/for-nodes/token
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: token, mountPath: /etc/lockstep-csi, readOnly: true}
            - {name: for-nodes, mountPath: /for-nodes}
          resources:
            requests: {cpu: 10m, memory: 160Mi}
        - name: upkeep
          image: {{ quote .Values.global.image }}
          command: [/usr/lib/lockstep/tools/package/kubernetes/upkeep, /for-nodes/token, /etc/lockstep-csi/token.masters]
          volumeMounts:
            - {name: token, mountPath: /etc/lockstep-csi, readOnly: true}
            - {name: for-nodes, mountPath: /for-nodes, readOnly: true}
          resources:
            requests: {cpu: 10m, memory: 16Mi}
        {{- range $name := $sidecars }}
        {{- with get $.Values.sidecars $name }}
        - name: {{ $name }}
          image: {{ print $.Values.sidecars.repository "/" . | quote }}
          args:
            - --csi-address=/csi/csi.sock
            - --timeout=60s
            - --leader-election
            {{- if eq $name "resizer" }}
            - --handle-volume-inuse-error=false
            {{- end }}
          volumeMounts:
            - {name: socket, mountPath: /csi}
        {{- end }}
        {{- end }}
