{{- if hasSuffix "/lockstep:0.3.0" .Values.global.image }}
{{- fail (printf "the image %s is older than this chart: add --set global.image=NAME with version %s" .Values.global.image .Chart.AppVersion) }}
{{- end }}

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
