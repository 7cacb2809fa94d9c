{{- /* SPDX-License-Identifier: BSD-3-Clause */}}
{{- if ne .Values.drain.when "never" }}
{{- $name := include "quorate.name" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 }}
{{- /* `helm template` cannot look the count up. Argo CD then runs the job at every sync, also before the first. */}}
{{- $unknown := not $running }}
{{- /* A rollback runs the hooks that were rendered for its target, when nobody knew the later count. */}}
{{- $events := "pre-rollback" }}
{{- if or (eq .Values.drain.when "always") $unknown (gt (int $running) (int .Values.replicaCount)) }}
{{- /* The second run removes a node that restarted, and so rejoined, just before its pod was deleted. */}}
{{- $events = "pre-upgrade,post-upgrade,pre-rollback" }}
{{- end }}
apiVersion: batch/v1
kind: Job
{{ include "quorate.metadata" (list . "-drain") }}
  {{- include "quorate.hook" (list $events 0) | nindent 2 }}
spec:
  backoffLimit: 1
  template:
    {{- include "quorate.jobPod" . | nindent 4 }}
      automountServiceAccountToken: false
      containers:
        - name: drain
          {{- include "quorate.cli" . | nindent 10 }}
          args:
            - --endpoints={{ include "quorate.voterEndpoints" . }}
            - --identity=/identity/admin
            - member
            - trim
            - {{ $name }}-{i}
            - {{ quote .Values.replicaCount }}
            - --wait={{ .Values.drain.timeout }}
            {{- if $unknown }}
            - --if-running
            {{- end }}
          volumeMounts: [{ name: identity, mountPath: /identity }]
      volumes:
        {{- include "quorate.identityVolume" (list . "admin") | nindent 8 }}
            {{- if and .Values.tls.certManager.enabled $unknown }}
            # cert-manager creates it only during the first sync.
            optional: true
            {{- end }}
{{- end }}
