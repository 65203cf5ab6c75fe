{{- if dig "priorityQuota" true .Values.global }}
# Some clusters, such as GKE, admit pods of a critical priority only into a namespace that has a quota for them.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: lockstep
spec:
  hard: {pods: 1M}
  scopeSelector:
    matchExpressions:
      - {scopeName: PriorityClass, operator: In, values: [system-node-critical]}
{{- end }}
