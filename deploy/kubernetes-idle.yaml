# A patch for the StatefulSet. Pods that you delete afterwards come back with their volumes, but without a broker.
# See "Storage commands in Kubernetes" in docs/recovery.md.
spec:
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  template:
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: broker
          command: [sleep, infinity]
          livenessProbe: null
