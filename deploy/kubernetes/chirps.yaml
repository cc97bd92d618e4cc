# Five nodes as a StatefulSet, and one more that signs their certificates. The headless service gives each pod a DNS name, through which the others join. All pods may start at once.
#
# 1. Build the image in the root of a clone, and give it to the cluster. No registry has it.
#   docker build -f deploy/Dockerfile -t localhost/chirps:local .
#   kind load docker-image localhost/chirps:local      # or: minikube image load localhost/chirps:local
# For any other cluster, push it to your registry, and put its name into kustomization.yaml.
#
# 2. Create one secret for all pods, from a machine outside the cluster:
#   chirps certs init
#   chirps certs invite --directory run/certs --cluster prod --names 'chirps-*' --until-revoked --address authority:42000 > run/certs/invitation
#   kubectl create secret generic chirps --from-file=run/certs/ca.crt --from-file=run/certs/ca.key --from-file=run/certs/invitation --from-literal=token=$(openssl rand -hex 32)
#
# 3. Start the pods:
#   kubectl apply -k deploy/kubernetes
#
# To add pods: kubectl scale statefulset chirps --replicas=9
#
# Each pod creates its own key and renews its certificate. Only the pod authority-0 can read ca.key. While it is down, the other pods keep working, and new ones wait.
# To lock out a pod: kubectl exec authority-0 -- chirps certs revoke chirps-3
#
# Durable messages are stored by chirps-0, the first seed, on its own volume; it listens at the same port. To use your own Iggy server, set Chirps__Backends__Iggy__Url.
# Leases are stored by chirps-0 to chirps-2. They are named as the voters, so that pods with empty volumes never found a second group. If you use leases, keep at least three pods.
# The pods meet the restricted Pod Security Standard. To ask a node: kubectl exec chirps-1 -- chirps members
apiVersion: v1
kind: Service
metadata:
  name: chirps
  labels: { app: chirps }
spec:
  clusterIP: None
  # Nodes must be resolvable before they are ready, because readiness means that a node has joined.
  publishNotReadyAddresses: true
  selector: { app: chirps }
  ports:
    - { name: mesh, port: 42000, protocol: UDP }
    - { name: mesh-tcp, port: 42000, protocol: TCP }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: chirps
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: chirps }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: chirps
spec:
  serviceName: chirps
  replicas: 5
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: chirps }
  template:
    metadata:
      labels: { app: chirps }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
    spec:
      # Longer than the host's shutdown timeout of 30 s, which a node may need to deliver what it has received.
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 64200
        fsGroup: 64200
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: chirps }
      containers:
        - name: chirps
          image: localhost/chirps:local
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          ports:
            - { name: mesh, containerPort: 42000, protocol: UDP }
            - { name: mesh-tcp, containerPort: 42000, protocol: TCP }
            - { name: http, containerPort: 8080 }
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: Chirps__Mesh__Cluster, value: prod }
            - { name: Chirps__Mesh__NodeId, value: $(POD_NAME) }
            - { name: Chirps__Mesh__ListenAddress, value: "0.0.0.0:42000" }
            - { name: Chirps__Mesh__AdvertiseAddress, value: $(POD_IP) }
            - { name: Chirps__Mesh__Seeds__Nodes__0, value: "chirps-0.chirps:42000" }
            - { name: Chirps__Mesh__Seeds__Nodes__1, value: "chirps-1.chirps:42000" }
            - { name: Chirps__Mesh__Seeds__Nodes__2, value: "chirps-2.chirps:42000" }
            - { name: Chirps__Consensus__Voters__0, value: chirps-0 }
            - { name: Chirps__Consensus__Voters__1, value: chirps-1 }
            - { name: Chirps__Consensus__Voters__2, value: chirps-2 }
            - { name: Chirps__Tls__InvitationPath, value: /secret/invitation }
            - { name: Chirps__Silo__HttpAddress, value: "0.0.0.0:8080" }
            - { name: Chirps__Http__TokenFile, value: /secret/token }
            # For chirps commands in the pod.
            - { name: CHIRPS_TOKEN_FILE, value: /secret/token }
            # Prometheus discovers the pods by their annotations and has no token.
            - { name: Chirps__Http__OpenMetrics, value: "true" }
          # A start can take long with little processor time, and a busy process misses the default timeout of one second.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
          volumeMounts:
            - { name: data, mountPath: /var/lib/chirps }
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes:
        - name: secret
          secret:
            secretName: chirps
            defaultMode: 0440
            items:
              - { key: invitation, path: invitation }
              - { key: token, path: token }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
---
apiVersion: v1
kind: Service
metadata:
  name: authority
  labels: { app: chirps-authority }
spec:
  clusterIP: None
  # The first pods need certificates before this node has joined them.
  publishNotReadyAddresses: true
  selector: { app: chirps-authority }
  ports:
    - { name: mesh, port: 42000, protocol: UDP }
    - { name: mesh-tcp, port: 42000, protocol: TCP }
---
# Signs certificates. If it loses its volume, it gets the revocations back from the other pods.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: authority
spec:
  serviceName: authority
  replicas: 1
  selector:
    matchLabels: { app: chirps-authority }
  template:
    metadata:
      labels: { app: chirps-authority }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
    spec:
      # Longer than the host's shutdown timeout of 30 s, which a node may need to deliver what it has received.
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 64200
        fsGroup: 64200
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: chirps
          image: localhost/chirps:local
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          ports:
            - { name: mesh, containerPort: 42000, protocol: UDP }
            - { name: mesh-tcp, containerPort: 42000, protocol: TCP }
            - { name: http, containerPort: 8080 }
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: Chirps__Mesh__Cluster, value: prod }
            - { name: Chirps__Mesh__NodeId, value: $(POD_NAME) }
            - { name: Chirps__Mesh__ListenAddress, value: "0.0.0.0:42000" }
            - { name: Chirps__Mesh__AdvertiseAddress, value: $(POD_IP) }
            - { name: Chirps__Mesh__Seeds__Nodes__0, value: "chirps-0.chirps:42000" }
            - { name: Chirps__Mesh__Seeds__Nodes__1, value: "chirps-1.chirps:42000" }
            - { name: Chirps__Mesh__Seeds__Nodes__2, value: "chirps-2.chirps:42000" }
            - { name: Chirps__Consensus__Voters__0, value: chirps-0 }
            - { name: Chirps__Consensus__Voters__1, value: chirps-1 }
            - { name: Chirps__Consensus__Voters__2, value: chirps-2 }
            - { name: Chirps__Tls__CaPath, value: /secret/ca.crt }
            - { name: Chirps__Tls__CaKeyPath, value: /secret/ca.key }
            - { name: Chirps__Silo__HttpAddress, value: "0.0.0.0:8080" }
            - { name: Chirps__Http__TokenFile, value: /secret/token }
            # For chirps commands in the pod.
            - { name: CHIRPS_TOKEN_FILE, value: /secret/token }
            # Prometheus discovers the pods by their annotations and has no token.
            - { name: Chirps__Http__OpenMetrics, value: "true" }
          # A start can take long with little processor time, and a busy process misses the default timeout of one second.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
          volumeMounts:
            - { name: data, mountPath: /var/lib/chirps }
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes:
        - name: secret
          secret:
            secretName: chirps
            defaultMode: 0440
            items:
              - { key: ca.crt, path: ca.crt }
              - { key: ca.key, path: ca.key }
              - { key: token, path: token }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
