{{- /* SPDX-License-Identifier: BSD-3-Clause */}}
{{- $name := include "quorate.name" . }}
{{- $selector := print "{ matchLabels: { " (include "quorate.selector" .) " } }" }}
{{- $source := and (ne .Values.restore.step "keyspaces") .Values.restore.source | default "" }}
{{- range lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "volumeClaimTemplates" list }}
{{- $size := .spec.resources.requests.storage }}
{{- /* Sizes in other units may be equal although they are spelled differently. Kubernetes judges those. */}}
{{- if and (ne $size $.Values.storage.size) (regexMatch "^([1-9][0-9]*Gi){2}$" (print $size $.Values.storage.size)) }}
{{- fail (printf "storage.size cannot change from %s while the StatefulSet exists: enlarge the claims, run `kubectl delete statefulset %s --cascade=orphan`, and upgrade again; see docs/operations/kubernetes.md" $size $name) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
{{ include "quorate.metadata" (list . "") }}
data:
  cluster.conf: |
    {{- include "quorate.config" (list . .Values.replicaCount) | nindent 4 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "quorate.metadata" (list . "") }}
spec:
  # In a cluster of any size, two nodes may be the majority of a shard.
  maxUnavailable: 1
  selector: {{ $selector }}
---
apiVersion: apps/v1
kind: StatefulSet
{{ include "quorate.metadata" (list . "") }}
spec:
  serviceName: {{ quote $name }}
  replicas: {{ .Values.replicaCount }}
  # Bootstrap needs all nodes.
  podManagementPolicy: Parallel
  selector: {{ $selector }}
  template:
    metadata:
      labels:
        {{- $labels := print (include "quorate.labels" .) "\n" (include "quorate.selector" .) | fromYaml }}
        {{- merge $labels .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        # A changed configuration restarts the nodes, except for their count.
        checksum/config: {{ include "quorate.config" (list . 1) | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "quorate.pod" . | nindent 6 }}
      {{- include "quorate.podAccount" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ add .Values.shutdownDelaySeconds 30 }}
      affinity:
        podAntiAffinity:
          {{- $term := print "{ topologyKey: kubernetes.io/hostname, labelSelector: " $selector " }" }}
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{ $term }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ and (eq .Values.zones.spread "required") (not .Values.zones.separateVoters) | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector: {{ $selector }}
        {{- if .Values.zones.separateVoters }}
        # Kubernetes allows only one DoNotSchedule constraint for each key.
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchExpressions:
              - key: statefulset.kubernetes.io/pod-name
                operator: In
                values: [{{ range until (int .Values.voters) }}{{ if . }}, {{ end }}{{ $name }}-{{ . }}{{ end }}]
        {{- end }}
      containers:
        - name: node
          {{- include "quorate.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          args:
            - --node=$(POD_NAME)
            {{- if $source }}
            - {{ print "--restore-if-empty=" $source | quote }}
            {{- if .Values.restore.paused }}
            - --restore-paused
            {{- end }}
            {{- if .Values.backup.keySecret }}
            - --backup-key-file=/backup-key/key
            {{- end }}
            {{- end }}
            {{- with .Values.forceNewEpoch }}
            - --force-new-epoch-once={{ . }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: ZONE, valueFrom: { fieldRef: { fieldPath: {{ include "quorate.zoneField" . | quote }} } } }
            - { name: QUORATE_LEVEL_DELAY, value: {{ .Values.levelDelay | default "24h" | quote }} }
            {{- include "quorate.storeEnv" (list . $source) | trim | nindent 12 }}
          {{- with .Values.extraEnvFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          ports:
            - { name: nodes, containerPort: 7101 }
            - { name: http, containerPort: 8101 }
            {{- if .Values.etcd.enabled }}
            - { name: etcd, containerPort: 2379 }
            {{- end }}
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
            {{- if $source }}{{ include "quorate.storeMounts" (list . true $source) | trim | nindent 12 }}{{ end }}
      volumes:
        - { name: conf, configMap: { name: {{ quote $name }} } }
        - name: certs
          {{- if .Values.tls.certManager.enabled }}
          projected:
            defaultMode: 0440
            sources:
              - secret: { name: {{ $name }}-0-tls, items: [{ key: ca.crt, path: ca.pem }] }
              {{- range until (int .Values.replicaCount) }}
              - secret:
                  name: {{ $name }}-{{ . }}-tls
                  items: [{ key: tls.crt, path: {{ $name }}-{{ . }}.pem }, { key: tls.key, path: {{ $name }}-{{ . }}.key }]
              {{- end }}
          {{- else }}
          secret: { secretName: {{ $name }}-nodes, defaultMode: 0440 }
          {{- end }}
        {{- if $source }}{{ include "quorate.storeVolumes" (list . $source) | trim | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ .Values.storage.size }} } }
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
