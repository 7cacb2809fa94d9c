{{- /* SPDX-License-Identifier: BSD-3-Clause */}}
{{- if .Values.tls.certManager.enabled }}
{{- $name := include "quorate.name" . }}
{{- $cluster := include "quorate.cluster" . }}
{{- $common := dict "issuerRef" (.Values.tls.certManager.issuerRef | default (dict "name" (print $name "-ca")))
  "privateKey" (dict "algorithm" "ECDSA" "rotationPolicy" "Always")
  "duration" "8760h" "renewBefore" (print (mul .Values.tls.renewBeforeDays 24) "h") }}
{{- if not .Values.tls.certManager.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "quorate.metadata" (list . "-self-signed") }}
spec: { selfSigned: {} }
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "quorate.metadata" (list . "-ca") }}
spec:
  isCA: true
  commonName: {{ $cluster }} CA
  secretName: {{ $name }}-ca
  duration: 87600h
  # With the same key, a renewed CA accepts the existing certificates.
  privateKey: { algorithm: ECDSA, rotationPolicy: Never }
  issuerRef: { name: {{ $name }}-self-signed }
---
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "quorate.metadata" (list . "-ca") }}
spec: { ca: { secretName: {{ $name }}-ca } }
{{- end }}
{{- range until (int .Values.replicaCount) }}
{{- $names := list "localhost" }}
{{- $addresses := list "127.0.0.1" }}
{{- range include "quorate.hosts" (list $ . $.Release.Namespace) | splitList "," }}
{{- if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ else }}{{ $names = append $names . }}{{ end }}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "quorate.metadata" (list $ (printf "-%d" .)) }}
spec:
  secretName: {{ $name }}-{{ . }}-tls
  commonName: {{ $name }}-{{ . }}
  uris: ["spiffe://{{ $cluster }}/node/{{ $name }}-{{ . }}"]
  dnsNames: {{ toJson $names }}
  ipAddresses: {{ toJson $addresses }}
  usages: [digital signature, server auth, client auth]
  {{- toYaml $common | nindent 2 }}
{{- end }}
{{- range append (include "quorate.users" . | fromJson | keys | sortAlpha) "admin" }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "quorate.metadata" (list $ (print "-" .)) }}
spec:
  secretName: {{ $name }}-{{ . }}
  commonName: {{ quote . }}
  uris: ["spiffe://{{ $cluster }}/user/{{ . }}"]
  usages: [digital signature, client auth]
  {{- toYaml $common | nindent 2 }}
{{- end }}
{{- end }}
