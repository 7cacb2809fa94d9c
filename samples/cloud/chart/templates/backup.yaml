{{- /* SPDX-License-Identifier: BSD-3-Clause */}}
{{- $backup := .Values.backup }}
{{- if $backup.enabled }}
{{- $target := include "quorate.backupTarget" . }}
{{- if and (hasPrefix "s3://" $target) (not $backup.keySecret) (not $backup.unencrypted) }}
{{- fail "backups in S3 need backup.keySecret, or backup.unencrypted=true to save the data in plain text" }}
{{- end }}
{{- if include "quorate.createsBackupVolume" . }}
apiVersion: v1
kind: PersistentVolumeClaim
{{ include "quorate.metadata" (list . "-backups") }}
  annotations:
    helm.sh/resource-policy: keep
    # Argo CD prunes a claim despite Helm's policy, for example when backups move to S3.
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [{{ $backup.volume.accessMode }}]
  resources: { requests: { storage: {{ $backup.volume.size }} } }
  {{- with $backup.volume.className }}
  storageClassName: {{ quote . }}
  {{- end }}
{{- end }}
---
apiVersion: batch/v1
kind: CronJob
{{ include "quorate.metadata" (list . "-backup") }}
spec:
  schedule: {{ quote $backup.schedule }}
  timeZone: {{ quote $backup.timeZone }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: {{ int $backup.deadlineSeconds }}
      # An attempt that fails over one shard still stores all the others.
      backoffLimit: 2
      template:
        {{- include "quorate.jobPod" . | nindent 8 }}
          {{- include "quorate.podAccount" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "quorate.cli" . | nindent 14 }}
              args: [backup, create, {{ quote $target }}, --keep={{ int $backup.keep }}{{ if $backup.keySecret }}, --key-file=/backup-key/key{{ else if $backup.unencrypted }}, --unencrypted{{ end }}]
              env:
                - { name: QUORATE_ENDPOINTS, value: "{{ include "quorate.name" . }}-clients:8101" }
                - { name: QUORATE_IDENTITY, value: /identity/backup }
                {{- include "quorate.storeEnv" (list . $target) | trim | nindent 16 }}
              {{- with .Values.extraEnvFrom }}
              envFrom: {{ toJson . }}
              {{- end }}
              volumeMounts:
                - { name: identity, mountPath: /identity }
                {{- include "quorate.storeMounts" (list . false $target) | trim | nindent 16 }}
          volumes:
            {{- include "quorate.identityVolume" (list . "backup") | nindent 12 }}
            {{- include "quorate.storeVolumes" (list . $target) | trim | nindent 12 }}
{{- end }}
