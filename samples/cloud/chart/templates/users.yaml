{{- /* SPDX-License-Identifier: BSD-3-Clause */}}

{{- define "quorate.usersPod" -}}
{{- $connection := printf "--endpoints=%s-clients:8101" (include "quorate.name" .) -}}
{{ include "quorate.jobPod" . }}
  automountServiceAccountToken: false
  initContainers:
    # The Service has only ready pods. /readyz would also wait for free disk space.
    - name: wait
      {{- include "quorate.cli" . | nindent 6 }}
      args: [{{ quote $connection }}, --identity=/identity/admin, health, --live, --wait=1d]
      volumeMounts: [{ name: identity, mountPath: /identity }]
  containers:
    - name: users
      {{- include "quorate.cli" . | nindent 6 }}
      args: [{{ quote $connection }}, --identity=/identity/admin, user, sync, chart-user
        {{- range $user, $roles := include "quorate.users" . | fromJson }}, {{ print $user "=" (join "," $roles) | quote }}{{ end }}]
      volumeMounts: [{ name: identity, mountPath: /identity }]
  volumes:
    {{- include "quorate.identityVolume" (list . "admin") | nindent 4 }}
    {{- /* During a restore, this pod must not keep the volume attached to another machine. */}}
    {{- if and (include "quorate.createsBackupVolume" .) (not (.Values.restore.source | default "" | hasPrefix "/")) }}
    # Many storage classes bind a claim only when a pod names it, and `helm --wait` waits for that.
    - { name: backups, persistentVolumeClaim: { claimName: {{ include "quorate.name" . }}-backups } }
    {{- end }}
{{- end }}

{{- /* Not a hook, so that an upgrade can repair a cluster that is down. */}}
{{ include "quorate.plainJob" (list . "-users" (include "quorate.usersPod" .)) }}
