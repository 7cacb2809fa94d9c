# SPDX-License-Identifier: BSD-3-Clause
# See docs/operations/kubernetes.md.

image:
  # Where you pushed the image of samples/cloud/Containerfile. None is published.
  repository: localhost/quorate
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The prefix of all object names. Default: the release's name, with "-quorate" unless it contains that word.
fullnameOverride: ""
# The name in certificates and data directories. It cannot change. Default: the prefix.
clusterName: ""
clusterDomain: cluster.local

# All nodes. The first `voters` of them vote; the others add capacity for keyspaces and reads.
replicaCount: 3
voters: 3
# Takes effect at bootstrap.
protocol: mencius
# Accept a node's new, empty volume once its old one has been silent for `after`.
replaceEmpty: { enabled: true, after: 30s }
# How long a stopping node keeps serving while Services drop it.
shutdownDelaySeconds: 5
# "[::]" for pods with IPv6 addresses.
bindAddress: 0.0.0.0
etcd: { enabled: true }
# Created once, such as [{ name: users, shards: 12, replicas: 3 }].
keyspaces: []
# More keys of the config file, below `cluster`, such as { limits: { move-bytes: 128MiB }, balancer: adaptive }.
config: {}
extraArgs: []
# How long after an upgrade the feature level rises, which ends the time for a rollback; or `never`.
levelDelay: 24h

# These three apply to the nodes, the backup job and the restore job.
# Entries of a container's `env`, such as [{ name: QUORATE_S3_ADDRESSING, value: path }]. They may use valueFrom.
extraEnv: []
# Entries of its `envFrom`, such as [{ secretRef: { name: s3 } }].
extraEnvFrom: []
serviceAccount:
  # `auto`: if it has annotations.
  create: auto
  # Default: the prefix if the chart creates the account, and otherwise the namespace's default account.
  name: ""
  # Such as { eks.amazonaws.com/role-arn: "arn:aws:iam::111122223333:role/backups" }.
  annotations: {}

# An upgrade alone cannot change these. See "Enlarge the volumes" in docs/operations/kubernetes.md.
storage: { size: 10Gi, className: "" }
# A node sizes its caches and thread pools by the limits.
resources:
  requests: { cpu: 250m, memory: 2Gi }
  limits: { memory: 2Gi }
jobResources:
  requests: { cpu: 50m, memory: 64Mi }
  limits: { memory: 512Mi }

# `required` never puts two nodes on one machine. A test cluster on one machine needs `preferred`.
antiAffinity: required
zones:
  # `required` keeps the zones' numbers of pods within one of each other.
  spread: preferred
  # Requires that of the voters instead, and at least three zones. Volumes stay in their zone, so choose this at installation.
  separateVoters: false
  # The pod's field that names its failure domain for shard replicas. Default: spec.nodeName, or with `required` or
  # separateVoters metadata.labels['topology.kubernetes.io/zone']. If the field is empty, each pod is its own domain.
  fieldPath: ""
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
# For the pods of jobs, for example to keep out a sidecar that would never end.
jobAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 900
  runAsGroup: 900
  fsGroup: 900
  # The default policy would make the data group-accessible at every restart.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

service: { type: ClusterIP, annotations: {} }

tls:
  # More names and addresses at which clients reach the nodes.
  extraHosts: []
  # Certificates last for a year. A daily job renews those that expire within this time.
  renewBeforeDays: 120
  certManager:
    enabled: false
    # An issuer that signs URI names and provides ca.crt, such as { kind: ClusterIssuer, name: internal }. Default: a new CA.
    issuerRef: {}

# More users, each with a certificate in the Secret PREFIX-NAME, such as { shop: [writer] }. They get exactly these roles, and a user
# that is removed here is disabled.
users: {}

monitoring:
  # A PodMonitor and a PrometheusRule. `auto`: if the Prometheus Operator is installed.
  enabled: auto
  rules: true
  interval: 15s
  # The labels that your Prometheus selects.
  labels: {}

backup:
  enabled: true
  schedule: "0 3 * * *"
  timeZone: Etc/UTC
  keep: 7
  deadlineSeconds: 43200
  # s3://BUCKET/PREFIX, or /backups for the volume below, which outlives the release but not its namespace. A new installation must name one.
  target: ""
  # It must hold keep + 1 full backups, so the defaults suffice for backups of 2.5Gi.
  volume: { size: 20Gi, className: "", accessMode: ReadWriteOnce, existingClaim: "" }
  # The rest also applies to a restore.
  s3:
    endpoint: ""
    region: ""
    # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    credentialsSecret: ""
    # Or a Secret whose entry `credentials` is an AWS credentials file. Running pods see its changes.
    credentialsFileSecret: ""
    # Or a role to assume with a token of the service account, and that token's audience.
    roleArn: ""
    audience: sts.amazonaws.com
    # A Secret with ca.crt, for an endpoint with a private CA.
    caSecret: ""
  # A Secret whose entry `key` comes from `quorate backup key`. It turns encryption on.
  keySecret: ""
  # Allows an s3:// target without keySecret.
  unencrypted: false

restore:
  # s3://BUCKET/PREFIX, or /backups for the backup volume. Used by an installation whose nodes are all empty.
  source: ""
  # `cluster` and then `keyspaces` restore in two steps, from a volume that only one machine can mount.
  step: all
  # The actors' timers and messages wait for `quorate actor resume`.
  paused: false
  # This installation succeeds the one that wrote the backups, and is no rehearsal. Runs `quorate backup adopt` for backup.target.
  adopt: false

# NODE:EPOCH makes that node the only member, once, after a majority of the volumes is lost.
forceNewEpoch: ""

drain:
  # `auto` asks Kubernetes whether an upgrade lowers replicaCount. `helm template` cannot ask, so the job then always runs.
  when: auto
  # For each node.
  timeout: 1h

# Set by samples/cloud/manifest.sh: objects get no namespace, and finished jobs delete themselves.
plainManifest: false
