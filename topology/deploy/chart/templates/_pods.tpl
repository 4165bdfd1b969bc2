{{- define "downpour.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "downpour.toolsImage" -}}
{{ .Values.image.repository }}:{{ .Values.image.toolsTag | default .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* What all pods share. With the next, it meets the pod security level `restricted`. */}}
{{- define "downpour.pod" -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "downpour.container" -}}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* A container that runs a command of `downpour kubernetes`. */}}
{{- define "downpour.tool" -}}
image: {{ include "downpour.toolsImage" . | quote }}
command: [downpour, kubernetes]
resources: {{ toJson .Values.toolResources }}
{{ include "downpour.container" . }}
{{- end }}

{{- define "downpour.inZone" -}}
nodeAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    nodeSelectorTerms:
      - matchExpressions:
          - {key: topology.kubernetes.io/zone, operator: In, values: [{{ quote . }}]}
{{- end }}

{{/* Takes `root`, and `isEarly` for a hook that runs before the release's own Secret is written. */}}
{{- define "downpour.secretVolumes" -}}
{{- $name := .root.Release.Name -}}
- name: secrets
  secret: {secretName: {{ $name }}, defaultMode: 288}
- name: store
  secret:
    secretName: {{ .root.Values.store.existingSecret | default (printf "%s-store%s" $name (.isEarly | ternary "-next" "")) }}
    defaultMode: 288
{{ include "downpour.trustVolume" .root }}
- name: tmp
  emptyDir: {}
{{- end }}

{{/* The authority without its key. */}}
{{- define "downpour.trustVolume" -}}
- name: trust
  secret:
    secretName: {{ .Release.Name }}-authority
    items: [{key: tls.crt, path: cluster-ca.pem}]
{{- end }}

{{- define "downpour.secretMounts" -}}
- {name: secrets, mountPath: /run/downpour/secrets, readOnly: true}
- {name: store, mountPath: /run/downpour/store, readOnly: true}
- {name: trust, mountPath: /run/downpour/trust, readOnly: true}
- {name: tmp, mountPath: /tmp}
{{- end }}

{{- define "downpour.secretVariables" -}}
{{- $names := list -}}
{{- range include "downpour.ownSecrets" . | splitList " " }}{{ $names = append $names (print "DOWNPOUR_" .) }}{{ end -}}
- {name: DOWNPOUR_STORE_URL_FILE, value: /run/downpour/store/DOWNPOUR_STORE_URL}
{{- range without (concat $names .Values.reloadedSecrets | uniq) "DOWNPOUR_STORE_URL" }}
- {name: {{ . }}_FILE, value: /run/downpour/secrets/{{ . }}}
{{- end }}
{{- end }}

{{/* How a command reaches the nodes. */}}
{{- define "downpour.tlsVariables" -}}
- {name: DOWNPOUR_CLUSTER_TLS, value: {{ .Values.tls.enabled | ternary "on" "off" | quote }}}
{{- if .Values.tls.enabled }}
- {name: DOWNPOUR_CLUSTER_CA, value: /run/downpour/trust/cluster-ca.pem}
{{- end }}
{{- end }}

{{/* A node's variables, except those of its name and its TLS. */}}
{{- define "downpour.nodeVariables" -}}
# A name server may still have the previous pod's address, so nodes reach each other by address.
- name: POD_IP
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
- {name: DOWNPOUR_ADVERTISE, value: "$(POD_IP)"}
- {name: DOWNPOUR_HTTP, value: "$(POD_IP):7600"}
- {name: DOWNPOUR_RESP, value: "$(POD_IP):7601"}
- {name: DOWNPOUR_BUS, value: "$(POD_IP):7602"}
# Also on localhost, where `kubectl exec` and `kubectl port-forward` connect.
- {name: DOWNPOUR_ADMIN, value: "0.0.0.0:7603"}
- {name: DOWNPOUR_TOPOLOGY, value: /etc/downpour/topology.yaml}
- {name: DOWNPOUR_DATA, value: /var/lib/downpour/data}
{{- with .Values.protocol }}
- {name: DOWNPOUR_PROTOCOL, value: {{ quote . }}}
{{- end }}
{{ include "downpour.secretVariables" . }}
{{- range $name, $value := .Values.settings }}
{{- /* Helm reads every number as a float, and would write a large one with an exponent. */}}
- {name: {{ quote $name }}, value: {{ kindIs "float64" $value | ternary (int64 $value) $value | toString | replace "$" "$$" | quote }}}
{{- end }}
{{- end }}

{{/*
Takes `root`, `name`, `events` and `weight`. A hook's Job stays for a day, for its log. With
`hasClaims` it stays only if it fails, because its pod keeps a claim from being deleted.
*/}}
{{- define "downpour.hookJob" -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .root.Release.Name }}-{{ .name }}
  labels: {app: {{ .root.Release.Name }}}
  annotations:
    helm.sh/hook: {{ .events }}
    helm.sh/hook-weight: {{ quote .weight }}
    helm.sh/hook-delete-policy: before-hook-creation{{ if .hasClaims }},hook-succeeded{{ end }}
    helm.sh/hook-output-log-policy: hook-failed
spec:
  ttlSecondsAfterFinished: 86400
  backoffLimit: 0
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions: [{type: DisruptionTarget, status: "True"}]
  template:
    metadata:
      labels: {app: {{ .root.Release.Name }}-job}
      annotations:
        # A mounted ConfigMap may be out of date; this cannot be.
        downpour/topology: |
          {{- include "downpour.topology" .root | nindent 10 }}
    spec:
      restartPolicy: Never
      {{- include "downpour.pod" .root | nindent 6 }}
{{- end }}

{{- define "downpour.topologyOfValues" -}}
- name: topology
  downwardAPI:
    items:
      - {path: topology.yaml, fieldRef: {fieldPath: "metadata.annotations['downpour/topology']"}}
{{- end }}
