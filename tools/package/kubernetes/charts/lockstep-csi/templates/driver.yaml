apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: csi.lockstep.io
spec:
  attachRequired: false
  fsGroupPolicy: File
---
# The script upkeep fills it.
apiVersion: v1
kind: Secret
metadata:
  name: lockstep-csi-node-token
{{- if dig "priorityQuota" true .Values.global }}
---
# Some clusters, such as GKE, admit pods of critical priority only in a namespace that has a quota for them.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: lockstep-csi
spec:
  hard: {pods: 1M}
  scopeSelector:
    matchExpressions:
      - {scopeName: PriorityClass, operator: In, values: [system-node-critical, system-cluster-critical]}
{{- end }}
{{- if not .Values.tokenSecret }}
---
apiVersion: v1
kind: Secret
metadata:
  name: lockstep-csi-token
stringData:
  token: {{ required "the driver needs a token: run `lockstep client add NAME --provisioner >token`, and add --set-file token=token" .Values.token | quote }}
{{- end }}
{{- with .Values.storageClass }}
{{- if .name }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ quote .name }}
  annotations:
    storageclass.kubernetes.io/is-default-class: {{ quote .default }}
provisioner: csi.lockstep.io
allowVolumeExpansion: true
reclaimPolicy: {{ .reclaimPolicy }}
mountOptions: {{ toJson .mountOptions }}
parameters:
  {{- range $key, $value := .parameters }}
  {{ quote $key }}: {{ quote $value }}
  {{- end }}
{{- if $.Capabilities.APIVersions.Has "snapshot.storage.k8s.io/v1" }}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: {{ quote .name }}
driver: csi.lockstep.io
deletionPolicy: {{ .reclaimPolicy }}
{{- end }}
{{- end }}
{{- end }}
