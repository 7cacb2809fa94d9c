{{- /* SPDX-License-Identifier: BSD-3-Clause */}}

{{- define "quorate.name" -}}
{{- $name := .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-quorate") (contains "quorate" .Release.Name)) }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,30}[a-z0-9])?$" $name) }}
{{- fail (printf "the name %q must begin with a letter and have at most 32 letters, digits and dashes: set fullnameOverride" $name) }}
{{- end }}
{{- $name }}
{{- end }}

{{- define "quorate.cluster" -}}
{{ .Values.clusterName | default (include "quorate.name" .) }}
{{- end }}

{{- /* Takes the root context and the name's suffix. Ends with the labels, so that more can follow. */}}
{{- define "quorate.metadata" -}}
{{- $ := first . -}}
metadata:
  name: {{ print (include "quorate.name" $) (last .) | quote }}
  {{- if not $.Values.plainManifest }}
  namespace: {{ $.Release.Namespace | quote }}
  {{- end }}
  labels:
    {{- include "quorate.labels" $ | nindent 4 }}
{{- end }}

{{- define "quorate.labels" -}}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- /* Matches the nodes, and no job. It is immutable, and the same as in earlier manifests. */}}
{{- define "quorate.selector" -}}
app: {{ include "quorate.name" . | quote }}
{{- end }}

{{- /* The hosts in a node's certificate, separated by commas. Takes the root context, the node's number and the namespace. */}}
{{- define "quorate.hosts" -}}
{{- $ := first . }}
{{- $namespace := last . }}
{{- $name := include "quorate.name" $ }}
{{- $hosts := list }}
{{- range list (printf "%s-%d.%s" $name (index . 1) $name) (print $name "-clients") }}
{{- $long := print . "." $namespace }}
{{- $hosts = concat $hosts (list . $long (print $long ".svc") (print $long ".svc." $.Values.clusterDomain)) }}
{{- end }}
{{- concat $hosts $.Values.tls.extraHosts | join "," }}
{{- end }}

{{- /* The voters' own addresses, which also work while they are not ready. */}}
{{- define "quorate.voterEndpoints" -}}
{{- $name := include "quorate.name" . }}
{{- range until (int (min .Values.voters .Values.replicaCount)) }}{{ if . }},{{ end }}{{ $name }}-{{ . }}.{{ $name }}:8101{{ end }}
{{- end }}

{{- define "quorate.monitored" -}}
{{- $choice := toString .Values.monitoring.enabled }}
{{- if or (eq $choice "true") (and (eq $choice "auto") (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1/PodMonitor")) }}true{{ end }}
{{- end }}

{{- /* The roles of each user except admin, as JSON. */}}
{{- define "quorate.users" -}}
{{ merge (dict "backup" (list "backup") "metrics" (list "observer")) .Values.users | toJson }}
{{- end }}

{{- /* After `helm upgrade --reuse-values`, the values that an earlier chart lacked are nil. Hence the parentheses. */}}
{{- define "quorate.createsAccount" -}}
{{- $choice := toString (.Values.serviceAccount).create }}
{{- if or (eq $choice "true") (and (ne $choice "false") (.Values.serviceAccount).annotations) }}true{{ end }}
{{- end }}

{{- /* The service account of the pods that reach the backups; empty for the namespace's default. */}}
{{- define "quorate.account" -}}
{{ (.Values.serviceAccount).name | default (and (include "quorate.createsAccount" .) (include "quorate.name" .)) }}
{{- end }}

{{- /* Earlier charts saved to the volume by default, and an upgrade keeps that. */}}
{{- define "quorate.backupTarget" -}}
{{- $backup := .Values.backup }}
{{- if not (or $backup.target $backup.volume.existingClaim .Release.IsUpgrade) }}
{{- fail "set backup.target to s3://BUCKET/PREFIX, or to /backups for a volume that is lost with this namespace; or set backup.enabled=false" }}
{{- end }}
{{- $backup.target | default "/backups" }}
{{- end }}

{{- define "quorate.createsBackupVolume" -}}
{{- if and .Values.backup.enabled (not .Values.backup.volume.existingClaim) }}
{{- if eq (include "quorate.backupTarget" .) "/backups" }}true{{ end }}
{{- end }}
{{- end }}

{{- /* The pod's field that names its zone. */}}
{{- define "quorate.zoneField" -}}
{{- $zones := .Values.zones }}
{{- if $zones.fieldPath }}{{ $zones.fieldPath }}
{{- else if or (eq $zones.spread "required") $zones.separateVoters }}metadata.labels['topology.kubernetes.io/zone']
{{- else }}spec.nodeName
{{- end }}
{{- end }}
