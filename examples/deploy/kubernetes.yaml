# Four nodes. The first start is in README.md: each pod waits for the files of its node.
apiVersion: v1
kind: Service
metadata:
  name: tangaroa
  labels: { app: tangaroa }
spec:
  # Gives each pod its own name, such as tangaroa-0.tangaroa, which stays when its address changes.
  clusterIP: None
  # Nodes become ready only when they can reach each other, so they need their names before.
  publishNotReadyAddresses: true
  selector: { app: tangaroa }
  ports:
    - { name: tangaroa, port: 7101 }
    - { name: admin, port: 8101 }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: tangaroa
spec:
  podSelector: { matchLabels: { app: tangaroa } }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7101 }]
    # A hostile caller of the admin port can exhaust the node. Name the namespace of your Prometheus. Probes need no rule.
    - ports: [{ port: 8101 }]
      from:
        - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tangaroa
spec:
  # Three of four are a quorum. With seven nodes it may be 2.
  maxUnavailable: 1
  selector: { matchLabels: { app: tangaroa } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tangaroa
spec:
  serviceName: tangaroa
  replicas: 4
  podManagementPolicy: Parallel
  # A rolling update ignores the disruption budget, and would stop a second node while one is down. README.md upgrades
  # by evictions, which respect it.
  updateStrategy: { type: OnDelete }
  selector: { matchLabels: { app: tangaroa } }
  template:
    metadata:
      labels: { app: tangaroa }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        # Otherwise each start would let the group read the node's key, which the node refuses.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      # A machine that fails must take only one node with it.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: tangaroa } }
      initContainers:
        - name: files
          image: tangaroa
          imagePullPolicy: IfNotPresent
          command: [sh, -c, 'until test -e /data/node; do sleep 1; done']
          securityContext: &confined
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts: &volumes
            - { name: data, mountPath: /data }
      containers:
        - name: node
          image: tangaroa
          imagePullPolicy: IfNotPresent
          args: [start, /data/node, --admin, '0.0.0.0:8101']
          ports:
            - { name: tangaroa, containerPort: 7101 }
            - { name: admin, containerPort: 8101 }
          # A node checks its log and its state before it serves. /livez answers meanwhile, and this allows for a slow first minute.
          startupProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: { cpu: 500m, memory: 1Gi }
          securityContext: *confined
          volumeMounts: *volumes
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
