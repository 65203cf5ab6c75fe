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
      nodeSelector: {{ toJson .Values.node.selector }}
      securityContext: {runAsUser: 65534, runAsGroup: 65534}
      volumes:
        - {name: socket, emptyDir: {}}
        {{- include "lockstep-csi.tokenVolume" . | nindent 8 }}
      containers:
        - name: plugin
          image: {{ quote .Values.global.image }}
          command: [lockstep, csi, --only=controller, "--endpoint=unix:///csi/csi.sock", --token-file=/etc/lockstep-csi/token]
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: token, mountPath: /etc/lockstep-csi, readOnly: true}
          resources:
            requests: {cpu: 10m, memory: 160Mi}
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
