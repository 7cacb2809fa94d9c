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

{{- /* For the pods that reach the backups. A hook must not use it, because it can run before the account exists. */}}
{{- define "quorate.podAccount" -}}
automountServiceAccountToken: false
{{- with include "quorate.account" . }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- end }}

{{- /* A Job that is no hook. Takes the root context, the name's suffix and the pod template.
A Job is immutable, so each revision has its own. With `helm template` the revision is always 1. */}}
{{- define "quorate.plainJob" -}}
{{- $ := first . -}}
apiVersion: batch/v1
kind: Job
{{ include "quorate.metadata" (list $ (print (index . 1) "-" (list $.Release.Revision $.Values (last .) | toJson | sha256sum | trunc 8))) }}
spec:
  {{- if $.Values.plainManifest }}
  ttlSecondsAfterFinished: 60
  {{- end }}
  template:
    {{- last . | nindent 4 }}
      # As process 1, the client would ignore SIGTERM.
      terminationGracePeriodSeconds: 1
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
