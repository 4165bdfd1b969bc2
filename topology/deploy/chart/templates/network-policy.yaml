{{- if .Values.networkPolicy.enabled }}
{{- $name := .Release.Name }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
spec:
  podSelector:
    matchLabels: {app: {{ $name }}}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app: {{ $name }}}
    # The phones' ports, which are public anyway.
    - ports:
        - port: 7600
        - {port: 7610, endPort: 7673}
    - from:
        - podSelector:
            matchExpressions:
              - {key: app, operator: In, values: [{{ $name }}-job, {{ $name }}-gateway]}
      ports:
        - port: 7603
    {{- /* A rule without peers would admit everyone. */}}
    {{- with .Values.networkPolicy.clients }}
    - from: {{ toJson . }}
      ports:
        - port: 7601
        - port: 7603
    {{- end }}
{{- end }}
