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
  - {apiGroups: [""], resources: [configmaps], resourceNames: [lockstep-turn], verbs: [get]}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lockstep-steward
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: lockstep-steward
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: lockstep-steward}
subjects:
  - {kind: ServiceAccount, name: lockstep-steward, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: lockstep-steward
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: lockstep-steward
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: lockstep-steward}
subjects:
  - {kind: ServiceAccount, name: lockstep-steward, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: lockstep-steward
rules:
  - {apiGroups: [""], resources: [configmaps, events], verbs: [create]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [lockstep-turn], verbs: [get, patch]}
  - {apiGroups: [""], resources: [pods], verbs: [list, create, patch, delete]}
  - {apiGroups: [""], resources: [podtemplates], resourceNames: [lockstep-guard], verbs: [get]}
  - {apiGroups: [apps], resources: [daemonsets], resourceNames: [lockstep], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, create, delete]}
