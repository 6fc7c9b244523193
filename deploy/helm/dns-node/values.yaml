# The image, which you build first (docs/guides/kubernetes.md).  Without a tag: the chart's appVersion.
# The tag may end with a digest: build-1@sha256:...
image:
  repository: dns-node
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Nodes that decide on changes.  One, three or five; each has a volume of its own.
voters:
  replicas: 3
  # Processes that answer DNS in each pod: as many as it has processors.
  processes: 1
  storage:
    size: 1Gi
    className: ""
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  env: []

# Nodes that only answer (edges).  They come and go, and have no volume.
workers:
  replicas: 2
  processes: 1
  autoscaling:
    enabled: false
    minReplicas: 2
    maxReplicas: 10
    targetCPUUtilizationPercentage: 70
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  env: []

# DNS, at port 53 over UDP and TCP.
service:
  type: LoadBalancer
  # Local keeps the addresses of clients, on which access.recursion depends.
  externalTrafficPolicy: Local
  # Some clouds can't have UDP and TCP in one load balancer: then the Services NAME-udp and
  # NAME-tcp have these values, and NAME is a ClusterIP.  A change gives the load balancers new addresses.
  split: false
  # How long a pod that is replaced still answers: longer than load balancers take to notice.
  drainSeconds: 30
  clusterIP: ""
  loadBalancerClass: ""
  annotations: {}

# The Jobs that set the cluster up, and the pod of `helm test`.  They have the voters' tolerations,
# nodeSelector and node affinity.
jobs:
  # Empty: requests of 50m and 64Mi, limits of 500m and 256Mi.
  resources: {}

# Settings of the whole cluster; docs/reference/configuration.md lists them.  A value is set when it is new or
# has changed here, so what is changed on the web page stays.  A refused value fails the upgrade.
#
# Names outside your zones are resolved only for the clients in access.recursion, such as [192.168.1.0/24].
# If the Service is a ClusterIP, the default is all private addresses.  Otherwise it is nobody, because
# load balancers and Kubernetes nodes can give their own addresses to clients from the Internet.
settings: {}

# More keys for the configuration file of the voters, such as recursion.shared_cache.
configuration: {}

monitoring:
  # These need the Prometheus operator.
  podMonitor: {enabled: false, interval: 30s, labels: {}}
  rules: {enabled: false, labels: {}}
  # A ConfigMap that Grafana's sidecar finds by its label.
  dashboard: {enabled: false, labels: {grafana_dashboard: "1"}}

# Lets only the pods of the cluster reach the port for replication.
networkPolicy:
  enabled: true
  # Who may reach the web page and the HTTP interface; empty: all pods.
  httpFrom: []

priorityClassName: ""
podAnnotations: {}
commonLabels: {}
nameOverride: ""
fullnameOverride: ""
