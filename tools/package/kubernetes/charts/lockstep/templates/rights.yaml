apiVersion: v1
kind: ServiceAccount
metadata:
  name: lockstep
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: lockstep
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: lockstep}
subjects:
  - {kind: ServiceAccount, name: lockstep, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: lockstep
rules:
  # For the zone of a node.
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: lockstep
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: lockstep}
subjects:
  - {kind: ServiceAccount, name: lockstep, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: lockstep
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [lockstep-cluster, {{ index .Values "lockstep-csi" "tokenSecret" | quote }}]
    verbs: [get, patch]
