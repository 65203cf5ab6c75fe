{{/* `helm upgrade --reuse-values` hides the values that an earlier chart lacked, so each template gives those a default. */}}

{{/* Takes the root and a selector, and adds the image's architecture to that. */}}
{{- define "lockstep-csi.selector" -}}
{{- $selector := deepCopy (last . | default dict) }}
{{- with (first .).Values.global.architecture }}
{{- $selector = merge $selector (dict "kubernetes.io/arch" .) }}
{{- end }}
{{- toJson $selector }}
{{- end }}

{{/* What the plugin and the holder share. Both see the node's paths and processes as the kubelet does. */}}
{{- define "lockstep-csi.nodePod" -}}
hostNetwork: true
hostPID: true
automountServiceAccountToken: false
priorityClassName: system-node-critical
imagePullSecrets: {{ toJson .Values.global.imagePullSecrets }}
nodeSelector: {{ include "lockstep-csi.selector" (list . .Values.node.selector) }}
# An eviction would end the mounts of pods that tolerate the taint.
tolerations: {{ append (.Values.node.tolerations | default list) (dict "operator" "Exists" "effect" "NoExecute") | toJson }}
volumes:
  - name: kubelet
    hostPath: {path: {{ quote .Values.node.kubeletDir }}, type: Directory}
  - name: state
    hostPath: {path: {{ quote .Values.node.stateDir }}, type: DirectoryOrCreate}
{{- end }}

{{- define "lockstep-csi.nodeContainer" -}}
image: {{ quote .Values.global.image }}
securityContext: {privileged: true}
volumeMounts:
  - {name: kubelet, mountPath: {{ quote .Values.node.kubeletDir }}, mountPropagation: Bidirectional}
  - {name: state, mountPath: {{ quote .Values.node.stateDir }}}
{{- end }}
