{{- /* SPDX-License-Identifier: BSD-3-Clause */}}

{{- define "quorate.pod" -}}
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "quorate.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
{{- end }}

{{- /* The beginning of a job's pod template. Ends inside its `spec`. */}}
{{- define "quorate.jobPod" -}}
metadata:
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
    app.kubernetes.io/component: job
  {{- with .Values.jobAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  restartPolicy: Never
  {{- include "quorate.pod" . | nindent 2 }}
{{- end }}

{{- define "quorate.cli" -}}
{{ include "quorate.container" . }}
resources: {{ toJson .Values.jobResources }}
command: [/usr/bin/quorate, --timeout=30s]
{{- end }}

{{- /* Takes the events and the weight. A failed job stays, for its log. */}}
{{- define "quorate.hook" -}}
annotations:
  helm.sh/hook: {{ first . }}
  helm.sh/hook-weight: {{ last . | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{- /* The volume with a user's certificate. Takes the root context and the user. */}}
{{- define "quorate.identityVolume" -}}
{{- $ := first . -}}
- name: identity
  secret:
    secretName: {{ include "quorate.name" $ }}-{{ last . }}
    defaultMode: 0440
    {{- if $.Values.tls.certManager.enabled }}
    items: [{ key: ca.crt, path: ca.pem }, { key: tls.crt, path: {{ last . }}.pem }, { key: tls.key, path: {{ last . }}.key }]
    {{- end }}
{{- end }}
