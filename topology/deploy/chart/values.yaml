# The manual's page Kubernetes.md is the guide. Only image.repository and the store are required.

image:
  # Your own build of `topology/package image`.
  repository: ""
  # By default, the chart's appVersion.
  tag: ""
  # The tag for the Jobs and the gateway's lists, if the nodes run 0.9.0, which lacks their commands.
  toolsTag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

store:
  # mysql://USER:PASSWORD@HOST/DATABASE, of an empty database.
  url: ""
  # The database's authority, as PEM. Add ?ca=/run/downpour/store/ca.pem to the URL.
  ca: ""
  # In place of both: a Secret with the key DOWNPOUR_STORE_URL, and perhaps ca.pem.
  existingSecret: ""

nodes: 3
# Copies of each shard, counting the primary.
copies: 2
# The event loops of each node.
cores: 2
# The event loops of the cluster at its largest. With it, a large rain or sale that is created before
# the cluster grows keeps its grabs local; see "The peak layout" in the manual's LocalGrabs.md.
peakCores: null

# These four can never change.
cluster: live
region: here
# About four for each event loop of the largest cluster that you expect.
shards: 256
# Values of topology.kubernetes.io/zone. The nodes are dealt to them in turn, and the copies of a
# shard go to different ones. Without zones, the copies are only on different machines.
zones: []

# The highest cluster protocol to use. The previous release's keeps the way back open.
protocol: null

# The nodes' variables. A change restarts the nodes, one at a time.
settings:
  # The pods' network, so that the gateway can pass on the clients' addresses.
  DOWNPOUR_TRUSTED_PROXIES: 10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10

# Keys that you have added to the release's Secret, and that change without a restart, such as
# DOWNPOUR_REDIS_URL. The nodes read other added keys only when they start.
reloadedSecrets: []

tls:
  # For RESP and the admin API.
  enabled: true
  # Further names or addresses at which back ends and browsers reach the nodes.
  names: []
clusterDomain: cluster.local

storage:
  # Both are fixed at the installation. Without a class, Kubernetes must have a default one.
  size: 100Gi
  className: ""

# A node requests one CPU more than `cores` by default. Set no CPU limit: a throttled node misses
# heartbeats, and loses its shards.
resources:
  requests: {memory: 4Gi}
  limits: {memory: 4Gi}

# Turn this off only for a trial: both copies of a shard may then be on one machine.
oneNodePerMachine: true
nodeSelector: {}
tolerations: []
podAnnotations: {}
# For files that the settings name, such as banned words.
extraVolumes: []
extraVolumeMounts: []

gateway:
  enabled: true
  # It needs sh, and nginx's modules auth_request and realip.
  image: docker.io/library/nginx:stable
  replicas: 2
  workers: 2
  # A Secret of the type kubernetes.io/tls. With it the Service has port 443, and without it port 80.
  tlsSecret: ""
  # The networks of an ingress or a balancer in front, whose X-Forwarded-For gives the clients'
  # addresses. Without them, all its clients share one rate limit.
  trustedProxies: []
  service:
    type: ClusterIP
    annotations: {}
  resources:
    requests: {cpu: "1", memory: 1Gi}

backup:
  # A PersistentVolumeClaim of your own. Naming it turns the backups on.
  claim: ""
  schedule: "0 4 * * *"
  # The schedule's, such as Asia/Shanghai. By default, that of Kubernetes' controller.
  timeZone: ""
  keep: 7
  # True if you move the ledger's export files away, and keep them yourself.
  movedExports: false
  # The name of a backup on that claim, or `latest`. Set it for one run, after `helm uninstall`.
  restore: ""

networkPolicy:
  enabled: true
  # Who may reach RESP and the admin API: back ends, staff and Prometheus. These are a
  # NetworkPolicy's peers; by default, all pods of the namespace.
  clients:
    - podSelector: {}

# A ServiceMonitor and Downpour's alerts, for the Prometheus operator.
monitoring:
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}

# Of the Jobs, and of the containers that issue certificates and write the gateway's lists.
toolResources:
  requests: {cpu: 100m, memory: 128Mi}
