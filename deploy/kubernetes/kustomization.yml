# Runs the robots in the current namespace: kubectl apply -k deploy/kubernetes
# See docs/robots/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - redis.yml
  - hosts.yml
  - coordinator.yml
  # Uncomment the next line to add workers for `hearsay experiment --queue`.
  # - workers.yml

# To use your own Redis, remove redis.yml above, uncomment the next line, and write redis.env.
# secretGenerator: [{ name: hearsay-redis, envs: [redis.env] }]

images:
  # To pull the image from a registry, set newName, for example to registry.example.com/hearsay.
  - { name: hearsay, newName: hearsay, newTag: 0.3.0 }

configMapGenerator:
  - { name: hearsay-settings, envs: [settings.env] }

# The label also finds the generated objects of earlier runs, which have other names.
generatorOptions:
  labels: { app: hearsay }
