# Applies app.yaml, whose head has the commands: kubectl apply -k deploy/kubernetes/replaceable
resources:
  - app.yaml
# Put the image of your program into newName and newTag.
images:
  - { name: localhost/app, newName: localhost/app, newTag: local }
