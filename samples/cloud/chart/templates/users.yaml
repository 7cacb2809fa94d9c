{{- /* SPDX-License-Identifier: BSD-3-Clause */}}
{{- $connection := printf "--endpoints=%s-clients:8101" (include "quorate.name" .) }}
{{- /* Not a hook, so that an upgrade can repair a cluster that is down. A Job is immutable, so each revision has its own. */}}
apiVersion: batch/v1
kind: Job
{{ include "quorate.metadata" (list . (print "-users-" (list .Release.Revision .Chart.Version .Values | toJson | sha256sum | trunc 8))) }}
spec:
  {{- if .Values.plainManifest }}
  ttlSecondsAfterFinished: 60
  {{- end }}
  template:
    {{- include "quorate.jobPod" . | nindent 4 }}
      automountServiceAccountToken: false
      # As process 1, the waiting client would ignore SIGTERM.
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: wait
          {{- include "quorate.cli" . | nindent 10 }}
          args: [{{ quote $connection }}, --identity=/identity/admin, health, --no-shards, --wait=1d]
          volumeMounts: [{ name: identity, mountPath: /identity }]
      containers:
        {{- range $user, $roles := include "quorate.users" . | fromJson }}
        - name: add-{{ $user }}
          {{- include "quorate.cli" $ | nindent 10 }}
          args: [{{ quote $connection }}, --identity=/identity/admin, user, add, {{ quote $user }}, --if-absent
            {{- range $roles }}, {{ print "--role=" . | quote }}{{ end }}]
          volumeMounts: [{ name: identity, mountPath: /identity }]
        {{- end }}
      volumes:
        {{- include "quorate.identityVolume" (list . "admin") | nindent 8 }}
        {{- if and .Values.backup.enabled (not .Values.backup.target) (not .Values.backup.volume.existingClaim) }}
        # Many storage classes bind a claim only when a pod names it, and `helm --wait` waits for that.
        - { name: backups, persistentVolumeClaim: { claimName: {{ include "quorate.name" . }}-backups } }
        {{- end }}
