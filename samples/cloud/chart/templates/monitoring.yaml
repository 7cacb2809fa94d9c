{{- /* SPDX-License-Identifier: BSD-3-Clause */}}
{{- if include "quorate.monitored" . }}
{{- $name := include "quorate.name" . }}
{{- $keys := .Values.tls.certManager.enabled | ternary (list "ca.crt" "tls.crt" "tls.key") (list "ca.pem" "metrics.pem" "metrics.key") }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "quorate.metadata" (list . "") }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector: { matchLabels: { {{ include "quorate.selector" . }} } }
  podMetricsEndpoints:
    - port: http
      scheme: https
      interval: {{ .Values.monitoring.interval }}
      tlsConfig:
        serverName: {{ $name }}-clients
        ca: { secret: { name: {{ $name }}-metrics, key: {{ index $keys 0 }} } }
        cert: { secret: { name: {{ $name }}-metrics, key: {{ index $keys 1 }} } }
        keySecret: { name: {{ $name }}-metrics, key: {{ index $keys 2 }} }
      # The rules and the dashboard rely on these labels.
      relabelings:
        - { action: replace, targetLabel: job, replacement: quorate }
        - { action: replace, targetLabel: cluster, sourceLabels: [__meta_kubernetes_namespace], replacement: "${1}/{{ $name }}" }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "quorate.metadata" (list . "") }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  groups:
    {{- (.Files.Get "rules.yml" | fromYaml).groups | required "rules.yml must link to samples/observe/rules.yml" | toYaml | nindent 4 }}
{{- end }}
{{- end }}
