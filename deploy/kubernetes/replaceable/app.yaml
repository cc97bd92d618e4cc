# A web application with PostgreSQL as a plain Deployment, without volumes or further pods. The program calls AddChirpsPostgres("shop").
#
# 1. Copy appsettings.Production.json from this folder into your project, or merge it with yours.
#
# 2. Create an authority and the secret. Each environment needs its own authority:
#   chirps certs init
#   chirps certs export | kubectl create secret generic app --from-file=authority=/dev/stdin --from-literal=database='Host=db;Database=shop;Username=app;Password=PASSWORD'
#
# 3. Put the image of your program into kustomization.yaml, and start the pods:
#   kubectl apply -k deploy/kubernetes/replaceable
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
      # 1654 is the user "app" of Microsoft's images. It cannot write the folder of the program, so the node keeps its data in /tmp.
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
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
            # Also here, because another environment does not read the settings file, and each pod would be a separate mesh.
            - { name: Chirps__Mesh__Seeds__From, value: Store }
            - { name: ConnectionStrings__shop, valueFrom: { secretKeyRef: { name: app, key: database } } }
            - { name: Chirps__Tls__CaSecret, valueFrom: { secretKeyRef: { name: app, key: authority } } }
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
