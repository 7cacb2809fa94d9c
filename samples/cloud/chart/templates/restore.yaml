{{- /* SPDX-License-Identifier: BSD-3-Clause */}}

{{- /* Waits until the first node has restored everything else, and restores the shards that have no data. */}}
{{- define "quorate.restorePod" -}}
{{- $source := .Values.restore.source -}}
{{ include "quorate.jobPod" . }}
  {{- include "quorate.podAccount" . | nindent 2 }}
  containers:
    - name: restore
      {{- include "quorate.cli" . | nindent 6 }}
      args: [backup, restore, {{ quote $source }}, --wait=6h{{ if .Values.restore.paused }}, --paused{{ end }}{{ if .Values.backup.keySecret }}, --key-file=/backup-key/key{{ end }}]
      env:
        - { name: QUORATE_ENDPOINTS, value: {{ include "quorate.voterEndpoints" . | quote }} }
        - { name: QUORATE_IDENTITY, value: /identity/admin }
        {{- include "quorate.storeEnv" (list . $source) | trim | nindent 8 }}
      {{- with .Values.extraEnvFrom }}
      envFrom: {{ toJson . }}
      {{- end }}
      volumeMounts:
        - { name: identity, mountPath: /identity }
        - { name: tmp, mountPath: /tmp }
        {{- include "quorate.storeMounts" (list . true $source) | trim | nindent 8 }}
  volumes:
    - { name: tmp, emptyDir: {} }
    {{- include "quorate.identityVolume" (list . "admin") | nindent 4 }}
    {{- include "quorate.storeVolumes" (list . $source) | trim | nindent 4 }}
{{- end }}

{{- define "quorate.adoptPod" -}}
{{- $target := include "quorate.backupTarget" . -}}
{{ include "quorate.jobPod" . }}
  {{- include "quorate.podAccount" . | nindent 2 }}
  containers:
    - name: adopt
      {{- include "quorate.cli" . | nindent 6 }}
      args: [backup, adopt, {{ quote $target }}, --wait=6h]
      env:
        - { name: QUORATE_ENDPOINTS, value: {{ include "quorate.voterEndpoints" . | quote }} }
        - { name: QUORATE_IDENTITY, value: /identity/admin }
        {{- include "quorate.storeEnv" (list . $target) | trim | nindent 8 }}
      {{- with .Values.extraEnvFrom }}
      envFrom: {{ toJson . }}
      {{- end }}
      volumeMounts:
        - { name: identity, mountPath: /identity }
        {{- include "quorate.storeMounts" (list . false $target) | trim | nindent 8 }}
  volumes:
    {{- include "quorate.identityVolume" (list . "admin") | nindent 4 }}
    {{- include "quorate.storeVolumes" (list . $target) | trim | nindent 4 }}
{{- end }}

{{- if and .Values.restore.source (ne .Values.restore.step "cluster") }}
{{- /* Not a hook, so that it also runs if Helm times out. */}}
{{ include "quorate.plainJob" (list . "-restore" (include "quorate.restorePod" .)) }}
{{- if .Values.restore.adopt }}
---
{{ include "quorate.plainJob" (list . "-adopt" (include "quorate.adoptPod" .)) }}
{{- end }}
{{- if not .Values.plainManifest }}
---
# Keeps Helm from reporting success before the data is back.
apiVersion: batch/v1
kind: Job
{{ include "quorate.metadata" (list . "-wait") }}
  {{- include "quorate.hook" (list (eq .Values.restore.step "all" | ternary "post-install" "post-upgrade") 1) | nindent 2 }}
spec:
  backoffLimit: 1
  template:
    {{- include "quorate.jobPod" . | nindent 4 }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      containers:
        - name: wait
          {{- include "quorate.cli" . | nindent 10 }}
          args: ["--endpoints={{ include "quorate.voterEndpoints" . }}", --identity=/identity/admin, health, --restored, --wait=1d]
          volumeMounts: [{ name: identity, mountPath: /identity }]
      volumes:
        {{- include "quorate.identityVolume" (list . "admin") | nindent 8 }}
{{- end }}
{{- end }}
