{{/* `helm upgrade --reuse-values` brings no new defaults, so values that version 0.3 lacks get theirs in the templates. */}}
{{- define "lockstep.selector" -}}
{{- $selector := deepCopy (.Values.selector | default dict) }}
{{- with .Values.global.architecture }}{{ $selector = merge $selector (dict "kubernetes.io/arch" .) }}{{ end }}
{{- toJson $selector }}
{{- end }}

{{/* What the pods of machines and stewards share. */}}
{{- define "lockstep.pod" -}}
hostNetwork: true
priorityClassName: system-node-critical
# Where SELinux enforces, other types may not use the node's directories.
securityContext: {seLinuxOptions: {type: spc_t}}
imagePullSecrets: {{ toJson .Values.global.imagePullSecrets }}
nodeSelector: {{ include "lockstep.selector" . }}
{{- /* No taint evicts a machine. Nor does one keep its next pod away, unless another selector may rely on that to leave nodes out. */}}
{{- if hasKey (.Values.selector | default dict) "lockstep.io/storage" }}
tolerations: [{operator: Exists}]
{{- else }}
tolerations: {{ append (.Values.tolerations | default list) (dict "operator" "Exists" "effect" "NoExecute") | toJson }}
{{- end }}
{{- end }}

{{/*
The node's directories that the pods get, each with its mountPropagation. The kubelet starts no pod if one of them is on a dead disk.
With bindDiskParents, a pod gets the parent of a disk, where it also sees later mounts, unless that is a directory of the system.
*/}}
{{- define "lockstep.paths" -}}
{{- $system := "^/(home|root|tmp|var|var/lib|(bin|dev|etc|lib|lib64|proc|run|sbin|sys|usr|var/run)(/.*)?)?$" }}
{{- $paths := dict (clean .Values.dir) "None" }}
{{- range .Values.disks }}
{{- $parent := dir (clean .) }}
{{- if and $.Values.bindDiskParents (not (regexMatch $system $parent)) }}
{{- $_ := set $paths $parent "HostToContainer" }}
{{- else if not (hasKey $paths (clean .)) }}
{{- $_ := set $paths (clean .) "None" }}
{{- end }}
{{- end }}
{{- toJson $paths }}
{{- end }}

{{/* Takes the root, and whether the mounts are read-only. */}}
{{- define "lockstep.volumeMounts" -}}
{{- range $path, $propagation := include "lockstep.paths" (first .) | fromJson }}
- name: {{ eq $path (clean (first $).Values.dir) | ternary "machine" (print "disks-" (sha1sum $path)) }}
  mountPath: {{ quote $path }}
  mountPropagation: {{ $propagation }}
  readOnly: {{ last $ }}
{{- end }}
{{- end }}

{{- define "lockstep.volumes" -}}
- name: machine
  hostPath: {path: {{ quote .Values.dir }}, type: DirectoryOrCreate}
{{- range $path, $_ := omit (include "lockstep.paths" . | fromJson) (clean .Values.dir) }}
- name: disks-{{ sha1sum $path }}
  hostPath: {path: {{ quote $path }}, type: Directory}
{{- end }}
{{- end }}

{{/* Kubernetes deletes the pods that a new selector leaves out, all at once and whatever the update strategy. */}}
{{- define "lockstep.checkMachines" -}}
{{- $dirs := list }}
{{- range $pod := (lookup "v1" "Pod" .Release.Namespace "").items }}
{{- if and (eq (dig "labels" "app.kubernetes.io/name" "" $pod.metadata) "lockstep") (not $pod.metadata.deletionTimestamp) }}
{{- range $container := $pod.status.containerStatuses }}
{{- if $container.state.running }}
{{- range $pod.spec.volumes }}
{{- if and $container.ready (eq .name "machine") }}
{{- $dirs = append $dirs (clean .hostPath.path) }}
{{- end }}{{ end }}
{{- with $node := lookup "v1" "Node" "" $pod.spec.nodeName }}
{{- range $key, $value := include "lockstep.selector" $ | fromJson }}
{{- if ne (get $node.metadata.labels $key) (toString $value) }}
{{- fail (printf "the storage node %s lacks the label %s=%v, so its machine would be stopped: correct selector or global.architecture" $pod.spec.nodeName $key $value) }}
{{- end }}{{ end }}{{ end }}{{ end }}{{ end }}{{ end }}{{ end }}
{{- if and $dirs (not (has (clean .Values.dir) $dirs)) }}
{{- fail (printf "the storage nodes have their data in %s, and would not find it in %s: correct dir" (first $dirs) .Values.dir) }}
{{- end }}
{{- end }}
