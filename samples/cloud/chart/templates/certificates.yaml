{{- /* SPDX-License-Identifier: BSD-3-Clause */}}

{{- /* Takes the root context and the suffix of the service account. */}}
{{- define "quorate.certificateJob" -}}
{{- $ := first . }}
{{- $name := include "quorate.name" $ -}}
activeDeadlineSeconds: 3600
backoffLimit: 3
template:
  {{- include "quorate.jobPod" $ | nindent 2 }}
    serviceAccountName: {{ $name }}{{ last . }}
    containers:
      - name: certificates
        {{- include "quorate.cli" $ | nindent 8 }}
        args:
          - cert
          - ensure
          - --secrets={{ $name }}
          - --renew-before={{ $.Values.tls.renewBeforeDays }}d
          {{- range $user, $_ := include "quorate.users" $ | fromJson }}
          - --user={{ $user }}
          {{- end }}
          - {{ include "quorate.cluster" $ | quote }}
          {{- range until (int $.Values.replicaCount) }}
          - "{{ $name }}-{{ . }}@{{ include "quorate.hosts" (list $ . "$(NS)") }}"
          {{- end }}
        env: [{ name: NS, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }]
        volumeMounts: [{ name: tmp, mountPath: /tmp }]
    volumes: [{ name: tmp, emptyDir: { medium: Memory } }]
{{- end }}

{{- if not .Values.tls.certManager.enabled }}
{{- $name := include "quorate.name" . }}
{{- $events := "pre-install,pre-upgrade,pre-rollback" }}
{{- /* The hook runs before the release's own objects exist, so it has an account of its own. */}}
{{- range $suffix, $annotations := dict "-issue" (include "quorate.hook" (list $events -2)) "-renew" "" }}
{{- $metadata := print (include "quorate.metadata" (list $ $suffix)) (nindent 2 $annotations) | trim }}
---
apiVersion: v1
kind: ServiceAccount
{{ $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ $metadata }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, update]
    resourceNames:
      {{- range concat (list "ca" "nodes" "admin") (include "quorate.users" $ | fromJson | keys | sortAlpha) }}
      - {{ $name }}-{{ . }}
      {{- end }}
  {{- if $annotations }}
  # Kubernetes cannot limit this verb by name.
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}{{ $suffix }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}{{ $suffix }} }]
{{- end }}
---
apiVersion: batch/v1
kind: Job
{{ include "quorate.metadata" (list . "-issue") }}
  {{- include "quorate.hook" (list $events -1) | nindent 2 }}
spec:
  {{- if .Values.plainManifest }}
  ttlSecondsAfterFinished: 60
  {{- end }}
  {{- include "quorate.certificateJob" (list . "-issue") | nindent 2 }}
---
apiVersion: batch/v1
kind: CronJob
{{ include "quorate.metadata" (list . "-renew") }}
spec:
  schedule: "17 2 * * *"
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      {{- include "quorate.certificateJob" (list . "-renew") | nindent 6 }}
{{- end }}
