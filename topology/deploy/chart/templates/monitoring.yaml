{{- if .Values.monitoring.enabled }}
{{- $name := .Release.Name }}
{{- /* The alerts take one job for one cluster. */}}
{{- $job := printf "%s/%s" .Release.Namespace $name }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  selector:
    matchLabels: {app: {{ $name }}-nodes}
  endpoints:
    - port: admin
      # A rain can be over within a minute.
      interval: 5s
      relabelings:
        - {targetLabel: job, replacement: {{ $job }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  {{- $edits := dict "job=\"downpour\"" (printf "job=%q" $job) }}
  {{- include "downpour.edit" (dict "text" (.Files.Get "files/alerts.yaml") "edits" $edits) | nindent 2 }}
{{- end }}
