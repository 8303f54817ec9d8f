# The image that deploy/image/Dockerfile builds. Without a tag it is "latest", as docker build names it.
image:
  repository: milena
  tag: ""
  pullPolicy: IfNotPresent

# Three nodes keep three replicas of each partition, and serve clients while one is away.
nodes: 3

# Lets several nodes run on one machine, as a trial on a single machine needs. That machine can then take all replicas of a partition with it.
sharedMachines: false

storage:
  size: 100Gi
  # Empty for the cluster's default class.
  className: ""

resources:
  requests: { cpu: "1", memory: 2Gi }
  limits: { memory: 2Gi }

# Settings of Kafka's brokers and of the node, as on the command line with --set.
settings:
  milena.log-format: json
  # In production, run the services in a child process. It takes half of the heap, so double the memory of a cluster that already runs.
  # milena.services.child-process: "true"

# A Secret whose keys become variables of the nodes, for what must not stand in settings: MILENA_ADD_SCRAM, KAFKA_SASL_JAAS_CONFIG.
variablesSecret: ""

# Lets the cluster run without logins, so that every pod can read and change everything. values-logins.yaml sets up logins instead.
allowOpenListeners: false

listener:
  port: 9092
  # PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. Settings for authentication go to settings.
  protocol: PLAINTEXT

# A second listener, EXTERNAL, for Kafka clients outside of Kubernetes. Each node gets a Service of its own, and one more leads to any node.
external:
  # NodePort or LoadBalancer; empty for none.
  type: ""
  port: 9094
  # Empty for that of the listener above.
  protocol: ""
  # The name or address at which clients reach each node, in the order of the pods; or one name for all, in which {n} is the pod's number, from 0.
  # Without either, NodePort takes the address of the pod's machine.
  hosts: []
  host: ""
  # For NodePort: the port that leads to any node. The ports above it lead to one node each.
  nodePort: 30090
  # For LoadBalancer: the networks that may connect, such as 10.0.0.0/8; empty for all.
  sourceRanges: []
  # Of these Services. {n} in a value is the pod's number, or "bootstrap".
  annotations: {}

tls:
  # A Secret with tls-combined.pem (key and certificates) and ca.crt. cert-manager makes it with additionalOutputFormats: [{ type: CombinedPEM }].
  secret: ""

# HTTP services inside the cluster. They have the logins and the TLS of the listener, unless settings has milena.http.authentication.
http:
  enabled: false

# SQL for PostgreSQL's clients inside the cluster, at the port 5432. It has the authentication of the HTTP services.
postgres:
  enabled: false

# HTTP services outside of Kubernetes. Needs http.enabled.
ingress:
  # A host name for each service that is to be reached: registry, rest, connect, sql, console.
  hosts: {}
  className: ""
  annotations: {}
  # A Secret with the certificate for these names.
  tlsSecret: ""
  # Allows an Ingress without milena.http.authentication, for one that authenticates users itself.
  withoutLogins: false

# Keeps other pods from the ports between nodes and from port 9404. The ports for clients stay open, and the kubelet's probes still arrive.
networkPolicy:
  enabled: false
  # The peers, as in a NetworkPolicy, that may reach port 9404, such as Prometheus.
  metricsFrom: []
  # The peers that may reach port 4053: clients over Akka remoting.
  remotingFrom: []

# How many seconds a pod that is to stop waits for GET /health/safe-to-restart. All nodes of a cluster that is deleted wait as long.
safeSeconds: 300
