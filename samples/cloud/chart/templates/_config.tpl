{{- /* SPDX-License-Identifier: BSD-3-Clause */}}

{{- /* Writes a value in the config file's syntax, in which durations and sizes have no quotes. */}}
{{- define "quorate.configValue" -}}
{{- if kindIs "map" . }}
{{- $entries := list }}
{{- range $key, $value := . }}
{{- $entries = append $entries (print $key " = " (has $key (list "name" "zone") | ternary (toJson $value) (include "quorate.configValue" $value))) }}
{{- end }}
{{- print "{ " (join ", " $entries) " }" }}
{{- else if kindIs "slice" . -}}
[{{ range $i, $value := . }}{{ if $i }}, {{ end }}{{ include "quorate.configValue" $value }}{{ end }}]
{{- else if and (kindIs "string" .) (regexMatch "^([0-9]+(\\.[0-9]+)? ?([num]?s|min|m|h|d|[kKMGT]i?B))+$|^0\\.[0-9]+$" (toString .)) }}
{{- . }}
{{- else }}
{{- toRawJson . }}
{{- end }}
{{- end }}

{{- /* Takes the root context and the number of nodes. */}}
{{- define "quorate.config" -}}
{{- $ := first . }}
{{- $name := include "quorate.name" $ }}
{{- $bind := $.Values.bindAddress }}
{{- $nodes := dict "name" (print $name "-{i}") "count" (last .) "voters" (min $.Values.voters (last .))
  "host" (print "{name}." $name ".${POD_NAMESPACE}.svc." $.Values.clusterDomain)
  "port" 7101 "listen" (print $bind ":7101") "http" (print $bind ":8101") }}
{{- if $.Values.etcd.enabled }}{{ $_ := set $nodes "etcd" (print $bind ":2379") }}{{ end }}
{{- $_ := set $nodes "zone" "${ZONE}" }}
{{- $tls := dict "ca" "/certs/ca.pem" "certificate" "/certs/{node}.pem" "key" "/certs/{node}.key" }}
{{- if not $.Values.tls.certManager.enabled }}{{ $_ := set $tls "crl" "/certs/crl.pem" }}{{ end }}
{{- $cluster := dict "protocol" $.Values.protocol "nodes" $nodes "tls" $tls "replace_empty" $.Values.replaceEmpty.enabled
  "timeouts" (dict "replace-empty" $.Values.replaceEmpty.after)
  "observe" (dict "shutdown-delay" (print $.Values.shutdownDelaySeconds "s")) }}
{{- with $.Values.keyspaces }}{{ $_ := set $cluster "keyspaces" . }}{{ end -}}
cluster {
  name = {{ include "quorate.cluster" $ | quote }}
  {{- range $key, $value := mergeOverwrite $cluster (deepCopy $.Values.config) }}
  {{ $key }} = {{ include "quorate.configValue" $value }}
  {{- end }}
}
{{- end }}
