# Your own program as a Deployment without volumes. Its pods join the nodes of ../chirps.yaml, which keep the channels, the leases and Orleans' membership table.
#
# 1. Start those nodes, as the head of ../chirps.yaml shows. Three of them are enough.
#
# 2. Create an invitation for the pods, with the same authority:
#   chirps certs invite --directory run/certs --cluster prod --names 'app-*' --until-revoked --address authority:42000 > run/certs/app-invitation
#   kubectl create secret generic app --from-file=invitation=run/certs/app-invitation
#
# 3. Put the image of your program into kustomization.yaml, and start the pods:
#   kubectl apply -k deploy/kubernetes/deployment
#
# A pod's name is the name of its node. If you rename the Deployment, change --names too.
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
apiVersion: apps/v1
kind: Deployment
metadata:
  name: app
spec:
  replicas: 3
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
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
            - { name: Chirps__Mesh__Seeds__Nodes__0, value: "chirps-0.chirps:42000" }
            - { name: Chirps__Mesh__Seeds__Nodes__1, value: "chirps-1.chirps:42000" }
            - { name: Chirps__Mesh__Seeds__Nodes__2, value: "chirps-2.chirps:42000" }
            - { name: Chirps__Consensus__Voters__0, value: chirps-0 }
            - { name: Chirps__Consensus__Voters__1, value: chirps-1 }
            - { name: Chirps__Consensus__Voters__2, value: chirps-2 }
            - { name: Chirps__Tls__InvitationPath, value: /secret/invitation }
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
        # The certificate and the outbox survive a restart of the container, but not the pod.
        - name: data
          emptyDir: {}
