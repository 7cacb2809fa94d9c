{{- /* SPDX-License-Identifier: BSD-3-Clause */}}
{{- /* What a container needs to reach the backups. Each of these takes the root context and the target. */}}

{{- define "quorate.storeEnv" -}}
{{- if hasPrefix "s3://" (last .) }}
{{- $s3 := (first .).Values.backup.s3 }}
{{- $secret := required "an s3:// target or source needs backup.s3.credentialsSecret" $s3.credentialsSecret }}
{{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" "AWS_SESSION_TOKEN" }}
- name: {{ . }}
  valueFrom: { secretKeyRef: { name: {{ quote $secret }}, key: {{ . }}, optional: {{ eq . "AWS_SESSION_TOKEN" }} } }
{{- end }}
{{- range $name, $value := dict "AWS_ENDPOINT_URL" $s3.endpoint "AWS_REGION" $s3.region "AWS_CA_BUNDLE" (and $s3.caSecret "/s3-ca/ca.crt") }}
{{- if $value }}
- { name: {{ $name }}, value: {{ quote $value }} }
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "quorate.storeVolumes" -}}
{{- $backup := (first .).Values.backup }}
{{- if not (hasPrefix "s3://" (last .)) }}
- name: backups
  persistentVolumeClaim: { claimName: {{ $backup.volume.existingClaim | default (print (include "quorate.name" (first .)) "-backups") | quote }} }
{{- else if $backup.s3.caSecret }}
- { name: s3-ca, secret: { secretName: {{ quote $backup.s3.caSecret }}, items: [{ key: ca.crt, path: ca.crt }] } }
{{- end }}
{{- with $backup.keySecret }}
- { name: backup-key, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
{{- end }}
{{- end }}

{{- /* Between the two, this takes whether the mounts are read-only. */}}
{{- define "quorate.storeMounts" -}}
{{- range include "quorate.storeVolumes" . | fromYamlArray }}
- { name: {{ .name }}, mountPath: /{{ .name }}, readOnly: {{ index $ 1 }} }
{{- end }}
{{- end }}
