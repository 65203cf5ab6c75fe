# A DaemonSet, so that no drain evicts it. One of its pods acts, and the others stand by.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: lockstep-steward
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: lockstep-steward}
  # A steward that crashes at its start stops this update.
  minReadySeconds: 10
  template:
    metadata:
      labels: {app.kubernetes.io/name: lockstep-steward}
    spec:
      {{- include "lockstep.pod" . | nindent 6 }}
      serviceAccountName: lockstep-steward
      terminationGracePeriodSeconds: 5
      volumes:
        {{- include "lockstep.volumes" . | nindent 8 }}
      containers:
        - name: steward
          image: {{ quote .Values.global.image }}
          command: [lockstep, kubernetes, steward]
          env:
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: MACHINE_DIR, value: {{ print .Values.dir "/machine" | quote }}}
          # For the machine's certificate, and the addresses of the masters that its disks have heard of.
          volumeMounts:
            {{- include "lockstep.volumeMounts" (list . true) | trim | nindent 12 }}
          resources:
            requests: {cpu: 10m, memory: 150Mi}
---
# The steward puts one on each storage node. A drain waits until it can evict this pod.
apiVersion: v1
kind: PodTemplate
metadata:
  name: lockstep-guard
template:
  metadata:
    annotations:
      cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
      karpenter.sh/do-not-disrupt: "true"
  spec:
    hostNetwork: true
    automountServiceAccountToken: false
    priorityClassName: system-node-critical
    terminationGracePeriodSeconds: 1
    securityContext: {runAsUser: 65534, runAsGroup: 65534}
    imagePullSecrets: {{ toJson .Values.global.imagePullSecrets }}
    tolerations:
      - {operator: Exists, effect: NoExecute}
    containers:
      - name: guard
        image: {{ quote .Values.global.image }}
        command: [sleep, infinity]
        resources:
          requests: {cpu: 1m, memory: 4Mi}
