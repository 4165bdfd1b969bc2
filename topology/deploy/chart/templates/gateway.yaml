{{- if .Values.gateway.enabled }}
{{- $name := printf "%s-gateway" .Release.Name }}
{{- $gateway := .Values.gateway }}
{{- $http := list "include /run/lists/nginx-nodes.conf;" }}
{{- range list "client_body" "proxy" "fastcgi" "uwsgi" "scgi" }}
  {{- $http = append $http (printf "%s_temp_path /tmp/%s;" . .) }}
{{- end }}
{{- range $gateway.trustedProxies }}{{ $http = append $http (printf "set_real_ip_from %s;" .) }}{{ end }}
{{- $http = append $http "real_ip_header X-Forwarded-For;" }}
{{- $http = append $http "real_ip_recursive on;" }}
{{- $edits := dict
    "user www-data;\n" ""
    "worker_processes auto" (printf "worker_processes %v" $gateway.workers)
    "/run/nginx.pid" "/tmp/nginx.pid"
    "/var/log/nginx/error.log" "stderr"
    "/var/log/nginx/access.log" "/dev/stdout"
    "include nginx-nodes.conf;" (join "\n    " $http)
    "listen 443 ssl http2" (empty $gateway.tlsSecret | ternary "listen 8080" "listen 8080 ssl http2")
    " *listen \\[::\\]:443.*\n" ""
    "ssl_certificate .*\n *ssl_certificate_key .*" (empty $gateway.tlsSecret | ternary "" "ssl_certificate /run/tls/tls.crt;\n        ssl_certificate_key /run/tls/tls.key;") }}
{{- $configuration := include "downpour.edit" (dict "text" (.Files.Get "files/nginx.conf") "edits" $edits) }}
{{- $scheme := empty $gateway.tlsSecret | ternary "HTTP" "HTTPS" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
data:
  nginx.conf: |
    {{- $configuration | nindent 4 }}
  gateway.sh: |
    {{- .Files.Get "files/gateway.sh" | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  annotations: {{ toJson $gateway.service.annotations }}
spec:
  type: {{ $gateway.service.type }}
  {{- if ne $gateway.service.type "ClusterIP" }}
  # Keeps the clients' addresses, which the rate limit needs.
  externalTrafficPolicy: Local
  {{- end }}
  selector: {app: {{ $name }}}
  ports:
    - {name: {{ lower $scheme }}, port: {{ empty $gateway.tlsSecret | ternary 80 443 }}, targetPort: phones}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: {{ $name }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
spec:
  replicas: {{ $gateway.replicas }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {app: {{ $name }}}
  template:
    metadata:
      labels: {app: {{ $name }}}
      annotations:
        downpour/read-at-start: {{ sha256sum $configuration | trunc 16 | quote }}
    spec:
      automountServiceAccountToken: false
      {{- include "downpour.pod" . | nindent 6 }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: {{ $name }}}
        {{- end }}
      containers:
        - name: nginx
          image: {{ quote $gateway.image }}
          command: [sh, /etc/downpour/gateway.sh]
          resources: {{ toJson $gateway.resources }}
          {{- include "downpour.container" . | nindent 10 }}
          ports:
            - {name: phones, containerPort: 8080}
          # A new gateway replaces an old one only once it reaches a node.
          startupProbe:
            httpGet: {path: /servingz, port: phones, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 4
            failureThreshold: 450
          readinessProbe:
            httpGet: {path: /healthz, port: phones, scheme: {{ $scheme }}}
            timeoutSeconds: 4
          lifecycle:
            # Balancers go on sending for some seconds after a pod has left its Service.
            preStop:
              exec: {command: [sleep, "10"]}
          volumeMounts:
            - {name: configuration, mountPath: /etc/downpour, readOnly: true}
            - {name: lists, mountPath: /run/lists, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if $gateway.tlsSecret }}
            - {name: tls, mountPath: /run/tls, readOnly: true}
            {{- end }}
        - name: lists
          {{- include "downpour.tool" . | nindent 10 }}
          args: [lists, /run/lists]
          env:
            - {name: DOWNPOUR_ADMIN_READ_TOKEN_FILE, value: /run/downpour/secrets/DOWNPOUR_ADMIN_READ_TOKEN}
            {{- include "downpour.tlsVariables" . | nindent 12 }}
          volumeMounts:
            - {name: lists, mountPath: /run/lists}
            - {name: topology, mountPath: /etc/downpour, readOnly: true}
            - {name: token, mountPath: /run/downpour/secrets, readOnly: true}
            - {name: trust, mountPath: /run/downpour/trust, readOnly: true}
      volumes:
        - name: configuration
          configMap: {name: {{ $name }}}
        - name: topology
          configMap: {name: {{ .Release.Name }}}
        - name: token
          secret:
            secretName: {{ .Release.Name }}
            defaultMode: 288
            items: [{key: DOWNPOUR_ADMIN_READ_TOKEN, path: DOWNPOUR_ADMIN_READ_TOKEN}]
        {{- include "downpour.trustVolume" . | nindent 8 }}
        {{- with $gateway.tlsSecret }}
        - name: tls
          secret: {secretName: {{ . }}, defaultMode: 288}
        {{- end }}
        - name: lists
          emptyDir: {}
        - name: tmp
          emptyDir: {}
{{- end }}
