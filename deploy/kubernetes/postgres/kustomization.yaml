# Your own program as a StatefulSet whose channels are in PostgreSQL. The program calls AddChirpsPostgres(). Its volumes keep the leases and the outboxes.
#
# 1. Create the secret that ../statefulset/app.yaml describes, and one with the connection string:
#   kubectl create secret generic app-database --from-literal=uri='postgres://app:PASSWORD@db-rw/app?sslmode=require'
#
# 2. Put the image of your program below, and start the pods:
#   kubectl apply -k deploy/kubernetes/postgres
resources:
  - ../statefulset
images:
  - { name: localhost/app, newName: localhost/app, newTag: local }
patches:
  - target: { kind: StatefulSet, name: app }
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: { name: Chirps__Backends__Postgres__ConnectionString, valueFrom: { secretKeyRef: { name: app-database, key: uri } } }
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: { name: Chirps__Backends__Postgres__Retention, value: 7d }
