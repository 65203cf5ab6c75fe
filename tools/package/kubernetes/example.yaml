# Two pods that share a claim.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: shared
spec:
  storageClassName: lockstep
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 1Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shared
spec:
  replicas: 2
  selector:
    matchLabels: {app: shared}
  template:
    metadata:
      labels: {app: shared}
    spec:
      securityContext: {runAsUser: 1000, fsGroup: 2000}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: shared}
      containers:
        - name: greeter
          image: busybox:1.36
          command: [sh, -c, 'echo "hello from $HOSTNAME" >>/data/greetings && exec sleep 1000000']
          volumeMounts:
            - {name: data, mountPath: /data}
