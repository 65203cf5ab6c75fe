{{- if regexMatch "/lockstep:0[.][3-5][.]0$" .Values.global.image }}
{{- fail (printf "the image %s is older than this chart: add --set global.image=NAME with version %s" .Values.global.image .Chart.AppVersion) }}
{{- end }}

{{- /* Kubernetes has other names than uname, and no node would match. */}}
{{- with .Values.global.architecture }}
{{- if not (has . (list "amd64" "arm64")) }}
{{- $meant := get (dict "x86_64" "amd64" "x86-64" "amd64" "x64" "amd64" "amd64" "amd64" "aarch64" "arm64" "arm64" "arm64") (toString . | lower) }}
{{- fail (printf "global.architecture is %v, expected %s" . ($meant | default "amd64 or arm64")) }}
{{- end }}{{ end }}

{{- /* A selector that fits no node would delete the holders, and so end all mounts. Without a cluster to ask, this finds no nodes. */}}
{{- with get (include "lockstep-csi.selector" (list . .Values.node.selector) | fromJson) "kubernetes.io/arch" }}
{{- $found := list }}
{{- range (lookup "v1" "Node" "" "").items }}
{{- $found = append $found (dig "metadata" "labels" "kubernetes.io/arch" "" .) | compact | uniq }}
{{- end }}
{{- if and $found (not (has . $found)) }}
{{- fail (printf "no node has the architecture %s: build the image for %s, and add --set global.architecture=%[2]s" . (first $found)) }}
{{- end }}
{{- end }}

{{- /* Mounts end with their holder, and a plugin with another directory does not find them. */}}
{{- $upset := dict }}
{{- range $holder := (lookup "v1" "Pod" .Release.Namespace "").items }}
{{- if and (eq (dig "labels" "app.kubernetes.io/name" "" $holder.metadata) "lockstep-csi-holder") (eq $holder.status.phase "Running") }}
{{- $node := $holder.spec.nodeName }}
{{- range $holder.spec.volumes }}
{{- if and (eq .name "state") (ne (dig "hostPath" "path" "" . | clean) (clean $.Values.node.stateDir)) }}
{{- $_ := set $upset $node "node.stateDir" }}
{{- end }}{{ end }}
{{- range $key, $value := include "lockstep-csi.selector" (list $ $.Values.node.selector) | fromJson }}
{{- if ne (dig "nodeSelector" $key "" $holder.spec) (toString $value) }}
{{- if ne (lookup "v1" "Node" "" $node | dig "metadata" "labels" $key "") (toString $value) }}
{{- $_ := set $upset $node "node.selector" }}
{{- end }}{{ end }}{{ end }}{{ end }}{{ end }}
{{- if $upset }}
{{- $claims := dict }}
{{- range (lookup "v1" "PersistentVolume" "" "").items }}
{{- if and (eq (dig "csi" "driver" "" .spec) "csi.lockstep.io") .spec.claimRef }}
{{- $_ := set $claims (print .spec.claimRef.namespace "/" .spec.claimRef.name) true }}
{{- end }}{{ end }}
{{- range $pod := (lookup "v1" "Pod" "" "").items }}
{{- if eq $pod.status.phase "Running" }}
{{- with $value := get $upset $pod.spec.nodeName }}
{{- range $pod.spec.volumes }}
{{- $claim := dig "persistentVolumeClaim" "claimName" (print $pod.metadata.name "-" .name) . }}
{{- if hasKey $claims (print $pod.metadata.namespace "/" $claim) }}
{{- fail (printf "the pod %s on %s would lose its claim %s: correct %s, or drain that node first" $pod.metadata.name $pod.spec.nodeName $claim $value) }}
{{- end }}{{ end }}{{ end }}{{ end }}{{ end }}{{ end }}
