# SPDX-License-Identifier: BSD-3-Clause
# Generated from the Helm chart by samples/cloud/manifest.sh; do not edit. See docs/operations/kubernetes.md.
---
# Source: quorate/templates/nodes.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "quorate"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  # In a cluster of any size, two nodes may be the majority of a shard.
  maxUnavailable: 1
  selector: { matchLabels: { app: "quorate" } }
---
# Source: quorate/templates/certificates.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "quorate-renew"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
---
# Source: quorate/templates/nodes.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: "quorate"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
data:
  cluster.conf: |
    cluster {
      name = "demo"
      nodes = { count = 3, etcd = "0.0.0.0:2379", host = "{name}.quorate.${POD_NAMESPACE}.svc.cluster.local", http = "0.0.0.0:8101", listen = "0.0.0.0:7101", name = "quorate-{i}", port = 7101, voters = 3, zone = "${ZONE}" }
      observe = { shutdown-delay = 5s }
      protocol = "mencius"
      replace_empty = true
      timeouts = { replace-empty = 30s }
      tls = { ca = "/certs/ca.pem", certificate = "/certs/{node}.pem", crl = "/certs/crl.pem", key = "/certs/{node}.key" }
    }
---
# Source: quorate/templates/backup.yaml
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: "quorate-backups"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
  annotations:
    helm.sh/resource-policy: keep
    # Argo CD prunes a claim despite Helm's policy, for example when backups move to S3.
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 20Gi } }
---
# Source: quorate/templates/certificates.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "quorate-renew"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, update]
    resourceNames:
      - quorate-ca
      - quorate-nodes
      - quorate-admin
      - quorate-backup
      - quorate-metrics
---
# Source: quorate/templates/certificates.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "quorate-renew"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: quorate-renew }
subjects: [{ kind: ServiceAccount, name: quorate-renew }]
---
# Source: quorate/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "quorate"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  clusterIP: None
  # The nodes have to find one another before any of them is ready.
  publishNotReadyAddresses: true
  selector: { app: "quorate" }
  ports:
    - { name: nodes, port: 7101 }
    - { name: http, port: 8101, appProtocol: https }
    - { name: etcd, port: 2379 }
---
# Source: quorate/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "quorate-clients"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
  annotations: {}
spec:
  type: ClusterIP
  selector: { app: "quorate" }
  ports:
    - { name: http, port: 8101, appProtocol: https }
    - { name: etcd, port: 2379 }
---
# Source: quorate/templates/nodes.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "quorate"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  serviceName: "quorate"
  replicas: 3
  # Bootstrap needs all nodes.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: "quorate" } }
  template:
    metadata:
      labels:
        app: quorate
        app.kubernetes.io/instance: quorate
        app.kubernetes.io/name: quorate
      annotations:
        # A changed configuration restarts the nodes, except for their count.
        checksum/config: "14dff8c8245aee0c03bfcb387811d568d6f21b9781d35ab3b6a364cc060b48bb"
    spec:
      enableServiceLinks: false
      securityContext:
        fsGroup: 900
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 900
        runAsNonRoot: true
        runAsUser: 900
        seccompProfile:
          type: RuntimeDefault
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 35
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: "quorate" } } }]
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: "quorate" } }
      containers:
        - name: node
          image: "localhost/quorate:0.7.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          resources: {"limits":{"memory":"2Gi"},"requests":{"cpu":"250m","memory":"2Gi"}}
          args:
            - --node=$(POD_NAME)
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: ZONE, valueFrom: { fieldRef: { fieldPath: "spec.nodeName" } } }
            - { name: QUORATE_LEVEL_DELAY, value: "24h" }
          ports:
            - { name: nodes, containerPort: 7101 }
            - { name: http, containerPort: 8101 }
            - { name: etcd, containerPort: 2379 }
          # Allows six hours for a recovery, a migration or a restore before the liveness probe begins.
          startupProbe:
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            timeoutSeconds: 5
            periodSeconds: 2
            failureThreshold: 10800
          # Rollouts and the disruption budget wait until the pod has caught up on its shard replicas.
          # A condition that most nodes share, such as full disks, leaves the pods in the Service.
          readinessProbe:
            httpGet: { path: "/readyz?shards=rollout", port: http, scheme: HTTPS }
            timeoutSeconds: 5
            periodSeconds: 1
            failureThreshold: 2
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            timeoutSeconds: 5
            periodSeconds: 10
            failureThreshold: 6
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: conf, mountPath: /etc/quorate }
            - { name: certs, mountPath: /certs, readOnly: true }
      volumes:
        - { name: conf, configMap: { name: "quorate" } }
        - name: certs
          secret: { secretName: quorate-nodes, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
---
# Source: quorate/templates/users.yaml
apiVersion: batch/v1
kind: Job
metadata:
  name: "quorate-users-59a7d96b"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  ttlSecondsAfterFinished: 60
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quorate
        app.kubernetes.io/instance: "quorate"
        app.kubernetes.io/component: job
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      securityContext:
        fsGroup: 900
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 900
        runAsNonRoot: true
        runAsUser: 900
        seccompProfile:
          type: RuntimeDefault
      automountServiceAccountToken: false
      initContainers:
        # The Service has only ready pods. /readyz would also wait for free disk space.
        - name: wait
          image: "localhost/quorate:0.7.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          resources: {"limits":{"memory":"512Mi"},"requests":{"cpu":"50m","memory":"64Mi"}}
          command: [/usr/bin/quorate, --timeout=30s]
          args: ["--endpoints=quorate-clients:8101", --identity=/identity/admin, health, --live, --wait=1d]
          volumeMounts: [{ name: identity, mountPath: /identity }]
      containers:
        - name: users
          image: "localhost/quorate:0.7.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          resources: {"limits":{"memory":"512Mi"},"requests":{"cpu":"50m","memory":"64Mi"}}
          command: [/usr/bin/quorate, --timeout=30s]
          args: ["--endpoints=quorate-clients:8101", --identity=/identity/admin, user, sync, chart-user, "backup=backup", "metrics=observer"]
          volumeMounts: [{ name: identity, mountPath: /identity }]
      volumes:
        - name: identity
          secret:
            secretName: quorate-admin
            defaultMode: 0440
        # Many storage classes bind a claim only when a pod names it, and `helm --wait` waits for that.
        - { name: backups, persistentVolumeClaim: { claimName: quorate-backups } }
      # As process 1, the client would ignore SIGTERM.
      terminationGracePeriodSeconds: 1
---
# Source: quorate/templates/backup.yaml
apiVersion: batch/v1
kind: CronJob
metadata:
  name: "quorate-backup"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  schedule: "0 3 * * *"
  timeZone: "Etc/UTC"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 43200
      # An attempt that fails over one shard still stores all the others.
      backoffLimit: 2
      template:
        metadata:
          labels:
            app.kubernetes.io/name: quorate
            app.kubernetes.io/instance: "quorate"
            app.kubernetes.io/component: job
        spec:
          restartPolicy: Never
          enableServiceLinks: false
          securityContext:
            fsGroup: 900
            fsGroupChangePolicy: OnRootMismatch
            runAsGroup: 900
            runAsNonRoot: true
            runAsUser: 900
            seccompProfile:
              type: RuntimeDefault
          automountServiceAccountToken: false
          containers:
            - name: backup
              image: "localhost/quorate:0.7.0"
              imagePullPolicy: IfNotPresent
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
              resources: {"limits":{"memory":"512Mi"},"requests":{"cpu":"50m","memory":"64Mi"}}
              command: [/usr/bin/quorate, --timeout=30s]
              args: [backup, create, "/backups", --keep=7]
              env:
                - { name: QUORATE_ENDPOINTS, value: "quorate-clients:8101" }
                - { name: QUORATE_IDENTITY, value: /identity/backup }
              volumeMounts:
                - { name: identity, mountPath: /identity }
                - { name: backups, mountPath: /backups, readOnly: false }
          volumes:
            - name: identity
              secret:
                secretName: quorate-backup
                defaultMode: 0440
            - name: backups
              persistentVolumeClaim: { claimName: "quorate-backups" }
---
# Source: quorate/templates/certificates.yaml
apiVersion: batch/v1
kind: CronJob
metadata:
  name: "quorate-renew"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  schedule: "17 2 * * *"
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      activeDeadlineSeconds: 3600
      backoffLimit: 3
      template:
        metadata:
          labels:
            app.kubernetes.io/name: quorate
            app.kubernetes.io/instance: "quorate"
            app.kubernetes.io/component: job
        spec:
          restartPolicy: Never
          enableServiceLinks: false
          securityContext:
            fsGroup: 900
            fsGroupChangePolicy: OnRootMismatch
            runAsGroup: 900
            runAsNonRoot: true
            runAsUser: 900
            seccompProfile:
              type: RuntimeDefault
          serviceAccountName: quorate-renew
          containers:
            - name: certificates
              image: "localhost/quorate:0.7.0"
              imagePullPolicy: IfNotPresent
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
              resources: {"limits":{"memory":"512Mi"},"requests":{"cpu":"50m","memory":"64Mi"}}
              command: [/usr/bin/quorate, --timeout=30s]
              args:
                - cert
                - ensure
                - --secrets=quorate
                - --renew-before=120d
                - --user=backup
                - --user=metrics
                - "demo"
                - "quorate-0@quorate-0.quorate,quorate-0.quorate.$(NS),quorate-0.quorate.$(NS).svc,quorate-0.quorate.$(NS).svc.cluster.local,quorate-clients,quorate-clients.$(NS),quorate-clients.$(NS).svc,quorate-clients.$(NS).svc.cluster.local"
                - "quorate-1@quorate-1.quorate,quorate-1.quorate.$(NS),quorate-1.quorate.$(NS).svc,quorate-1.quorate.$(NS).svc.cluster.local,quorate-clients,quorate-clients.$(NS),quorate-clients.$(NS).svc,quorate-clients.$(NS).svc.cluster.local"
                - "quorate-2@quorate-2.quorate,quorate-2.quorate.$(NS),quorate-2.quorate.$(NS).svc,quorate-2.quorate.$(NS).svc.cluster.local,quorate-clients,quorate-clients.$(NS),quorate-clients.$(NS).svc,quorate-clients.$(NS).svc.cluster.local"
              env: [{ name: NS, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }]
              volumeMounts: [{ name: tmp, mountPath: /tmp }]
          volumes: [{ name: tmp, emptyDir: { medium: Memory } }]
---
# Source: quorate/templates/certificates.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "quorate-issue"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-2"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
---
# Source: quorate/templates/certificates.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "quorate-issue"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-2"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, update]
    resourceNames:
      - quorate-ca
      - quorate-nodes
      - quorate-admin
      - quorate-backup
      - quorate-metrics
  # Kubernetes cannot limit this verb by name.
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
---
# Source: quorate/templates/certificates.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "quorate-issue"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-2"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: quorate-issue }
subjects: [{ kind: ServiceAccount, name: quorate-issue }]
---
# Source: quorate/templates/certificates.yaml
apiVersion: batch/v1
kind: Job
metadata:
  name: "quorate-issue"
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  ttlSecondsAfterFinished: 60
  activeDeadlineSeconds: 3600
  backoffLimit: 3
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quorate
        app.kubernetes.io/instance: "quorate"
        app.kubernetes.io/component: job
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      securityContext:
        fsGroup: 900
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 900
        runAsNonRoot: true
        runAsUser: 900
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: quorate-issue
      containers:
        - name: certificates
          image: "localhost/quorate:0.7.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          resources: {"limits":{"memory":"512Mi"},"requests":{"cpu":"50m","memory":"64Mi"}}
          command: [/usr/bin/quorate, --timeout=30s]
          args:
            - cert
            - ensure
            - --secrets=quorate
            - --renew-before=120d
            - --user=backup
            - --user=metrics
            - "demo"
            - "quorate-0@quorate-0.quorate,quorate-0.quorate.$(NS),quorate-0.quorate.$(NS).svc,quorate-0.quorate.$(NS).svc.cluster.local,quorate-clients,quorate-clients.$(NS),quorate-clients.$(NS).svc,quorate-clients.$(NS).svc.cluster.local"
            - "quorate-1@quorate-1.quorate,quorate-1.quorate.$(NS),quorate-1.quorate.$(NS).svc,quorate-1.quorate.$(NS).svc.cluster.local,quorate-clients,quorate-clients.$(NS),quorate-clients.$(NS).svc,quorate-clients.$(NS).svc.cluster.local"
            - "quorate-2@quorate-2.quorate,quorate-2.quorate.$(NS),quorate-2.quorate.$(NS).svc,quorate-2.quorate.$(NS).svc.cluster.local,quorate-clients,quorate-clients.$(NS),quorate-clients.$(NS).svc,quorate-clients.$(NS).svc.cluster.local"
          env: [{ name: NS, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }]
          volumeMounts: [{ name: tmp, mountPath: /tmp }]
      volumes: [{ name: tmp, emptyDir: { medium: Memory } }]
