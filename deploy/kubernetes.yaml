# Three brokers for Kubernetes 1.28 and newer: kubectl apply -f deploy/kubernetes.yaml
# Set the image (of deploy/Containerfile), the size of the disks, and storageClassName if the default is not a local or block device.
apiVersion: v1
kind: ConfigMap
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
data:
  broker.properties: |
    node.id=${env:POD_INDEX}
    # Not the volume itself, which belongs to root.
    log.dirs=/var/lib/flotilla/data
    controller.quorum.voters=0@flotilla-0.flotilla:9192,1@flotilla-1.flotilla:9192,2@flotilla-2.flotilla:9192
    raft.listener=0.0.0.0:9192
    raft.advertised.listener=${env:POD_NAME}.flotilla:9192
    listeners=PLAINTEXT://0.0.0.0:9092
    advertised.listeners=PLAINTEXT://${env:POD_NAME}.flotilla.${env:POD_NAMESPACE}.svc:9092
    http.listener=0.0.0.0:9292
    # The NetworkPolicy below is all that protects these ports. Where the cluster's network ignores such policies, or not everybody in this
    # namespace may read and write everything: docs/security.md
    network.trusted=true
    raft.network.trusted=true
---
# Gives each broker a name. Clients begin at flotilla:9092, too.
apiVersion: v1
kind: Service
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
spec:
  clusterIP: None
  # A broker is ready when the others have answered, and they find each other by these names.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: flotilla }
  ports:
    - { name: kafka, port: 9092 }
    - { name: raft, port: 9192 }
    - { name: http, port: 9292 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
spec:
  serviceName: flotilla
  replicas: 3
  # All start at once, first and after an outage of all: none becomes ready without a majority. Updates still go one by one.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: flotilla }
  template:
    metadata:
      labels: { app.kubernetes.io/name: flotilla }
    spec:
      # The broker takes 30 seconds at most to give its leaderships away and stop.
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        # A machine that fails takes one broker with it. Remove this to try it on a single one.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: flotilla }
      containers:
        - name: broker
          image: flotilla:0.2.0
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_INDEX
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: raft, containerPort: 9192 }
            - { name: http, containerPort: 9292 }
          # Decides when an update goes on to the next broker, and what a PodDisruptionBudget counts.
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          # Answers from the first second on, also while a broker waits for others or reads its log.
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            # No limit for the CPU: a broker that is held back is late with its heartbeats.
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/flotilla }
            - { name: config, mountPath: /etc/flotilla, readOnly: true }
      volumes:
        - name: config
          configMap: { name: flotilla }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 100Gi } }
---
# Machines are emptied one at a time, each when the broker before is ready again.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: flotilla }
---
# Pods of this namespace are clients, those of "monitoring" read metrics, and only brokers reach the Raft port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: flotilla }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {}
      ports: [{ port: 9092 }, { port: 9292 }]
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
      ports: [{ port: 9292 }]
    - from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: flotilla }
      ports: [{ port: 9192 }]
