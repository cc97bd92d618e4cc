# Your own program as a StatefulSet, without any other pods. app-0 stores the channels, and app-0 to app-2 are the voters, so keep at least three pods.
#
# 1. Create an authority, from a machine outside the cluster:
#   chirps certs init
#   kubectl create secret generic app --from-file=run/certs/ca.crt --from-file=run/certs/ca.key
#
# 2. Put the image of your program into kustomization.yaml, and start the pods:
#   kubectl apply -k deploy/kubernetes/statefulset
#
# Each pod signs and renews its own certificate, so each can read ca.key, and could join under any name. ../deployment keeps that key away from your program.
apiVersion: v1
kind: Service
metadata:
  name: app
spec:
  selector: { app: app }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: app
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: app }
---
# Gives each pod a DNS name, through which the others join.
apiVersion: v1
kind: Service
metadata:
  name: app-mesh
spec:
  clusterIP: None
  # Nodes must be resolvable before they are ready, because readiness means that a node has joined.
  publishNotReadyAddresses: true
  selector: { app: app }
  ports:
    - { name: mesh, port: 42000, protocol: UDP }
    - { name: mesh-tcp, port: 42000, protocol: TCP }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: app
spec:
  serviceName: app-mesh
  replicas: 3
  # The first pod becomes ready only when the other voters run.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: app }
  template:
    metadata:
      labels: { app: app }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8558"
    spec:
      # Longer than the pause of preStop and the host's shutdown timeout of 30 s together.
      terminationGracePeriodSeconds: 45
      # 1654 is the user "app" of Microsoft's images. fsGroup lets it write the data directory and read the secret.
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: app }
      containers:
        - name: app
          image: localhost/app:local
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: management, containerPort: 8558 }
            - { name: mesh, containerPort: 42000, protocol: UDP }
            - { name: mesh-tcp, containerPort: 42000, protocol: TCP }
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: ASPNETCORE_HTTP_PORTS, value: "8080" }
            - { name: Orleans__Endpoints__AdvertisedIPAddress, value: $(POD_IP) }
            - { name: Chirps__Mesh__Cluster, value: prod }
            - { name: Chirps__Mesh__NodeId, value: $(POD_NAME) }
            - { name: Chirps__Mesh__ListenAddress, value: "0.0.0.0:42000" }
            - { name: Chirps__Mesh__AdvertiseAddress, value: $(POD_IP) }
            - { name: Chirps__Mesh__DataDirectory, value: /var/lib/chirps }
            # Probes and metrics. Unlike the program's own port, it answers while a silo waits for its certificate or for the voters.
            - { name: Chirps__Mesh__ManagementAddress, value: "0.0.0.0:8558" }
            - { name: Chirps__Mesh__Seeds__Nodes__0, value: "app-0.app-mesh:42000" }
            - { name: Chirps__Mesh__Seeds__Nodes__1, value: "app-1.app-mesh:42000" }
            - { name: Chirps__Mesh__Seeds__Nodes__2, value: "app-2.app-mesh:42000" }
            - { name: Chirps__Consensus__Voters__0, value: app-0 }
            - { name: Chirps__Consensus__Voters__1, value: app-1 }
            - { name: Chirps__Consensus__Voters__2, value: app-2 }
            - { name: Chirps__Tls__CaPath, value: /secret/ca.crt }
            - { name: Chirps__Tls__CaKeyPath, value: /secret/ca.key }
          # A start can take long with little processor time, and a busy process misses the default timeout of one second.
          startupProbe:
            httpGet: { path: /healthz, port: management }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          readinessProbe:
            httpGet: { path: /readyz, port: management }
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: management }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Services send requests to a pod for a moment after its deletion, so the program keeps running that long. Needs Kubernetes 1.30.
          lifecycle:
            preStop: { sleep: { seconds: 5 } }
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
          volumeMounts:
            - { name: data, mountPath: /var/lib/chirps }
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes:
        - name: secret
          secret: { secretName: app, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
