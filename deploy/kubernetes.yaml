# Three brokers for Kubernetes 1.28 and newer: kubectl apply -f deploy/kubernetes.yaml
# Set the image (built from deploy/Containerfile) and the volume size. Set storageClassName if the default class is not
# a local or block device.
# To give the WAL a volume of its own, remove every "#wal# ". For a running cluster, see docs/deployment.md first.
# To serve the schema registry, remove every "#registry# ".

# Gives each broker a DNS name. Clients bootstrap from flotilla:9092.
apiVersion: v1
kind: Service
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
spec:
  clusterIP: None
  # Brokers must resolve each other before they can become ready.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: flotilla }
  ports:
    - { name: kafka, port: 9092 }
    - { name: raft, port: 9192 }
    - { name: http, port: 9292 }
    #registry# - { name: registry, port: 8081 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
spec:
  serviceName: flotilla
  replicas: 3
  # Start all pods at once, because none becomes ready without a majority. Updates still roll one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: flotilla }
  template:
    metadata:
      labels: { app.kubernetes.io/name: flotilla }
      annotations:
        # The properties are part of the template, so a pod never sees those that are meant for its successor.
        broker.properties: |
          node.id=${env:POD_INDEX}
          # A subdirectory, because root owns the volume.
          log.dirs=/var/lib/flotilla/data
          #wal# wal.dir=/var/lib/flotilla-wal/wal
          controller.quorum.voters=0@flotilla-0.flotilla:9192,1@flotilla-1.flotilla:9192,2@flotilla-2.flotilla:9192
          raft.listener=0.0.0.0:9192
          raft.advertised.listener=${env:POD_NAME}.flotilla:9192
          listeners=PLAINTEXT://0.0.0.0:9092
          advertised.listeners=PLAINTEXT://${env:POD_NAME}.flotilla.${env:POD_NAMESPACE}.svc:9092
          http.listener=0.0.0.0:9292
          #registry# schema.registry.listener=0.0.0.0:8081
          # Only the NetworkPolicy below protects these ports. See docs/security.md if your network plugin ignores policies,
          # or if some pods in this namespace must not have full access.
          network.trusted=true
          raft.network.trusted=true
    spec:
      # The broker hands over its leaderships and exits within 30 seconds.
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
        # One broker per node. Remove this for a single-node trial.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: flotilla }
      containers:
        - name: broker
          image: flotilla:0.6.0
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
            #registry# - { name: registry, containerPort: 8081 }
          # Gates rolling updates and the PodDisruptionBudget. With brokers.per.host, use /readyz/host.
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          # Responds from the start, even while the broker waits for a quorum or replays its WAL.
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            # No CPU limit, because throttling delays heartbeats.
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/flotilla }
            #wal# - { name: wal, mountPath: /var/lib/flotilla-wal }
            - { name: config, mountPath: /etc/flotilla, readOnly: true }
      volumes:
        - name: config
          downwardAPI:
            items:
              - path: broker.properties
                fieldRef: { fieldPath: "metadata.annotations['broker.properties']" }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 100Gi } }
    #wal# - metadata: { name: wal }
    #wal#   spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 2Gi } } }
---
# Node drains evict one broker at a time.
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
# Admits clients from this namespace, scrapes from "monitoring", and only brokers to the Raft port.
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
      ports:
        - port: 9092
        - port: 9292
        #registry# - port: 8081
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
      ports: [{ port: 9292 }]
    - from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: flotilla }
      ports: [{ port: 9192 }]
