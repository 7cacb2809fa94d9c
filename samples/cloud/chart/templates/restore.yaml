{{- /* SPDX-License-Identifier: BSD-3-Clause */}}
{{- $source := .Values.restore.source }}
{{- if and $source (ne .Values.restore.step "cluster") }}
{{- /* The first node has restored everything but the keyspaces. */}}
apiVersion: batch/v1
kind: Job
{{ include "quorate.metadata" (list . "-restore") }}
  {{- include "quorate.hook" (list (eq .Values.restore.step "all" | ternary "post-install" "post-upgrade") 1) | nindent 2 }}
spec:
  backoffLimit: 3
  template:
    {{- include "quorate.jobPod" . | nindent 4 }}
      automountServiceAccountToken: false
      containers:
        - name: restore
          {{- include "quorate.cli" . | nindent 10 }}
          args: [backup, restore, {{ quote $source }}, --wait=6h{{ if .Values.backup.keySecret }}, --key-file=/backup-key/key{{ end }}]
          env:
            - { name: QUORATE_ENDPOINTS, value: {{ include "quorate.voterEndpoints" . | quote }} }
            - { name: QUORATE_IDENTITY, value: /identity/admin }
            {{- include "quorate.storeEnv" (list . $source) | trim | nindent 12 }}
          volumeMounts:
            - { name: identity, mountPath: /identity }
            - { name: tmp, mountPath: /tmp }
            {{- include "quorate.storeMounts" (list . true $source) | trim | nindent 12 }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- include "quorate.identityVolume" (list . "admin") | nindent 8 }}
        {{- include "quorate.storeVolumes" (list . $source) | trim | nindent 8 }}
{{- end }}
