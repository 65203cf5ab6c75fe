{{- /*
Both charts have this hook. Before Helm changes anything, it runs check-level in the image of a ready machine or plugin, on that pod's node.
Without such a pod, there is nothing to check. The driver may not ask its cluster for the level, so only its version counts.
*/}}
{{- $app := eq .Chart.Name "lockstep" | ternary "lockstep" "lockstep-csi-node" }}
{{- $running := dict }}
{{- range $pod := (lookup "v1" "Pod" .Release.Namespace "").items }}
{{- if and (eq (dig "labels" "app.kubernetes.io/name" "" $pod.metadata) $app) (not $pod.metadata.deletionTimestamp) }}
{{- range $pod.status.conditions }}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $running = $pod.spec }}{{ end }}
{{- end }}{{ end }}{{ end }}
{{- with $running }}
{{- $container := first .containers }}
{{- $volumes := list }}
{{- $mounts := list }}
{{- $options := list }}
{{- range $container.env }}
{{- if eq .name "MACHINE_DIR" }}{{ $options = list "--dir" .value }}{{ end }}
{{- end }}
{{- range .volumes }}
{{- if and $options .hostPath (ne .name "backups") }}
{{- $volumes = append $volumes . }}
{{- $mounts = append $mounts (dict "name" .name "mountPath" .hostPath.path "readOnly" true) }}
{{- end }}{{ end }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $.Chart.Name }}-check-level
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  restartPolicy: Never
  nodeName: {{ quote .nodeName }}
  hostNetwork: true
  automountServiceAccountToken: false
  securityContext: {seLinuxOptions: {type: spc_t}}
  imagePullSecrets: {{ .imagePullSecrets | default list | toJson }}
  tolerations: [{operator: Exists}]
  volumes: {{ toJson $volumes }}
  containers:
    - name: check
      image: {{ quote $container.image }}
      {{- /* Kubernetes turns $$ into $. */}}
      command: {{ concat (list "bash" "-c" ($.Files.Get "check-level" | replace "$" "$$") "check-level" "--pod") $options | toJson }}
      volumeMounts: {{ toJson $mounts }}
      resources:
        requests: {cpu: "0", memory: "0"}
{{- end }}
