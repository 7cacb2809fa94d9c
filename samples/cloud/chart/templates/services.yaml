{{- /* SPDX-License-Identifier: BSD-3-Clause */}}
apiVersion: v1
kind: Service
{{ include "quorate.metadata" (list . "") }}
spec:
  clusterIP: None
  # The nodes have to find one another before any of them is ready.
  publishNotReadyAddresses: true
  selector: { {{ include "quorate.selector" . }} }
  ports:
    - { name: nodes, port: 7101 }
    - { name: http, port: 8101, appProtocol: https }
    {{- if .Values.etcd.enabled }}
    - { name: etcd, port: 2379 }
    {{- end }}
---
apiVersion: v1
kind: Service
{{ include "quorate.metadata" (list . "-clients") }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: { {{ include "quorate.selector" . }} }
  ports:
    - { name: http, port: 8101, appProtocol: https }
    {{- if .Values.etcd.enabled }}
    - { name: etcd, port: 2379 }
    {{- end }}
