# SPDX-License-Identifier: BSD-3-Clause
# Three nodes in Kubernetes. Create the certificates first, with your namespace in place of "default":
#
#   quorate cert init demo quorate-{0,1,2}@quorate-clients,quorate-clients.default,quorate-clients.default.svc,quorate-clients.default.svc.cluster.local,localhost
#   kubectl create secret generic quorate-certs $(printf -- '--from-file=%s ' certs/ca.pem certs/crl.pem certs/quorate-?.*)
#   kubectl apply -f quorate.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate
data:
  # Each node finds the others by the names that the headless service gives them.
  cluster.conf: |
    cluster {
      name = "demo"
      protocol = "mencius"
      tls { ca = "/certs/ca.pem", certificate = "/identity/node.pem", key = "/identity/node.key", crl = "/certs/crl.pem" }
      nodes = [
        { name = "quorate-0", host = "quorate-0.quorate", port = 7101, http = "0.0.0.0:8101", etcd = "0.0.0.0:2379", listen = "0.0.0.0:7101" },
        { name = "quorate-1", host = "quorate-1.quorate", port = 7101, http = "0.0.0.0:8101", etcd = "0.0.0.0:2379", listen = "0.0.0.0:7101" },
        { name = "quorate-2", host = "quorate-2.quorate", port = 7101, http = "0.0.0.0:8101", etcd = "0.0.0.0:2379", listen = "0.0.0.0:7101" },
      ]
    }
---
apiVersion: v1
kind: Service
metadata:
  name: quorate
spec:
  clusterIP: None
  # They have to find one another before any of them is ready.
  publishNotReadyAddresses: true
  selector: { app: quorate }
  ports:
    - { name: nodes, port: 7101 }
    - { name: http, port: 8101 }
    - { name: etcd, port: 2379 }
---
# For clients: the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: quorate-clients
spec:
  selector: { app: quorate }
  ports:
    - { name: http, port: 8101 }
    - { name: etcd, port: 2379 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  # A majority of three.
  minAvailable: 2
  selector:
    matchLabels: { app: quorate }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate
  replicas: 3
  # The first cluster is founded by all of them together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: quorate }
  template:
    metadata:
      labels: { app: quorate }
    spec:
      # It has others take over when it is told to stop.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      # The default policy would make the data group-accessible at every restart.
      securityContext: { runAsNonRoot: true, runAsUser: 900, fsGroup: 900, fsGroupChangePolicy: OnRootMismatch }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: quorate }
      containers:
        - name: node
          # The image of Containerfile, where the machines find it.
          image: quorate
          imagePullPolicy: IfNotPresent
          args: ["--node=$(POD_NAME)"]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
          ports:
            - { name: nodes, containerPort: 7101 }
            - { name: http, containerPort: 8101 }
            - { name: etcd, containerPort: 2379 }
          # Allows an hour for recovery or migration before the liveness probe begins.
          startupProbe:
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 1800
          # With ?shards, rollouts and the disruption budget wait until the pod has caught up on its shard replicas.
          readinessProbe:
            httpGet: { path: "/readyz?shards", port: http, scheme: HTTPS }
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            timeoutSeconds: 5
            periodSeconds: 10
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: conf, mountPath: /etc/quorate }
            - { name: certs, mountPath: /certs, readOnly: true }
            # Only this node's key. Such mounts are not updated, so restart the pods after a renewal.
            - { name: identities, mountPath: /identity/node.pem, subPathExpr: $(POD_NAME).pem, readOnly: true }
            - { name: identities, mountPath: /identity/node.key, subPathExpr: $(POD_NAME).key, readOnly: true }
      volumes:
        - name: conf
          configMap: { name: quorate }
        - name: certs
          secret:
            secretName: quorate-certs
            items: [{ key: ca.pem, path: ca.pem }, { key: crl.pem, path: crl.pem }]
        # Owned by root and readable by the pod's group.
        - name: identities
          secret: { secretName: quorate-certs, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests: { storage: 10Gi }
