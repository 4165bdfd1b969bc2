{{- $name := .Release.Name -}}
{{- $before := "pre-install,pre-upgrade,pre-rollback" -}}
{{- $after := "post-install,post-upgrade,post-rollback" -}}
{{- $sets := list }}{{ range include "downpour.sets" . | fromJsonArray }}{{ $sets = append $sets .name }}{{ end -}}
{{- define "downpour.duringHooks" -}}
annotations:
  helm.sh/hook: {{ . }}
  helm.sh/hook-weight: "-1"
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end -}}
{{- /* The Jobs ask each node with or without TLS, as its pod has it, so that TLS can be turned on. */ -}}
{{- define "downpour.jobVariables" -}}
{{ include "downpour.secretVariables" . }}
- {name: DOWNPOUR_CLUSTER_CA, value: /run/downpour/trust/cluster-ca.pem}
- {name: DOWNPOUR_CLUSTER_TLS, value: "off"}
{{- end -}}
# The Jobs have their rights only while they run.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-job
  {{- include "downpour.duringHooks" (print $before "," $after) | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-job
  {{- include "downpour.duringHooks" (print $before "," $after) | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], verbs: [get, patch], resourceNames: [{{ $name }}, {{ $name }}-authority]}
  - {apiGroups: [""], resources: [configmaps], verbs: [get], resourceNames: [{{ $name }}]}
  - {apiGroups: [""], resources: [pods], verbs: [list, delete]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get, patch], resourceNames: [{{ $name }}]}
  - {apiGroups: [batch], resources: [jobs], verbs: [delete], resourceNames: [{{ $name }}-shrink, {{ $name }}-recover, {{ $name }}-apply]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list{{ if .Values.backup.restore }}, create{{ end }}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-job
  {{- include "downpour.duringHooks" (print $before "," $after) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-job}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-job, namespace: {{ .Release.Namespace }}}
{{- if .Values.store.url }}
---
# A copy for the first Jobs, so that the nodes see no URL before it is checked.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-store-next
  {{- include "downpour.duringHooks" $before | nindent 2 }}
data:
  {{- include "downpour.storeData" . | nindent 2 }}
{{- end }}
---
# Rejects values that the cluster cannot take, and creates missing secrets outside the release.
{{ include "downpour.hookJob" (dict "root" . "name" "prepare" "events" $before "weight" 0) }}
      serviceAccountName: {{ $name }}-job
      containers:
        - name: prepare
          {{- include "downpour.tool" . | nindent 10 }}
          args:
            - prepare
            - --release={{ $name }}
            - --names={{ include "downpour.certificateNames" . }}
            {{- if .Values.tls.enabled }}
            - --tls
            {{- end }}
          volumeMounts:
            - {name: topology, mountPath: /etc/downpour, readOnly: true}
      volumes:
        {{- include "downpour.topologyOfValues" . | nindent 8 }}
---
# Tries the nodes' image and settings. As an init container, it would have no log in Helm's output.
{{ include "downpour.hookJob" (dict "root" . "name" "check" "events" $before "weight" 1) }}
      automountServiceAccountToken: false
      containers:
        - name: check-config
          image: {{ include "downpour.image" . | quote }}
          command: [downpour]
          args: [node, --check-config]
          resources: {{ toJson .Values.toolResources }}
          {{- include "downpour.container" . | nindent 10 }}
          envFrom:
            - secretRef: {name: {{ $name }}}
          env:
            - {name: DOWNPOUR_NAME, value: {{ first $sets }}-0}
            - {name: DOWNPOUR_CLUSTER_TLS, value: "off"}
            {{- include "downpour.nodeVariables" . | nindent 12 }}
          volumeMounts:
            - {name: topology, mountPath: /etc/downpour, readOnly: true}
            {{- include "downpour.secretMounts" . | nindent 12 }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        {{- include "downpour.topologyOfValues" . | nindent 8 }}
        {{- include "downpour.secretVolumes" (dict "root" . "isEarly" true) | nindent 8 }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
---
# Empties the nodes whose pods Helm is about to remove.
{{ include "downpour.hookJob" (dict "root" . "name" "shrink" "events" $before "weight" 1000) }}
      serviceAccountName: {{ $name }}-job
      containers:
        - name: shrink
          {{- include "downpour.tool" . | nindent 10 }}
          args:
            - shrink
            - --release={{ $name }}
            - --image={{ include "downpour.image" . }}
            {{- with .Values.protocol }}
            - --protocol={{ . }}
            {{- end }}
          env:
            {{- include "downpour.jobVariables" . | nindent 12 }}
          volumeMounts:
            - {name: topology, mountPath: /etc/downpour, readOnly: true}
            {{- include "downpour.secretMounts" . | nindent 12 }}
      volumes:
        {{- include "downpour.topologyOfValues" . | nindent 8 }}
        {{- include "downpour.secretVolumes" (dict "root" . "isEarly" true) | nindent 8 }}
{{- /* Helm repeats a revision's hooks when it rolls back to it, and that must restore nothing. */}}
{{- $jobs := list (dict "name" "apply" "events" $after "weight" 1) }}
{{- if .Values.backup.restore }}
  {{- $jobs = append $jobs (dict "name" "recover" "events" "post-install,post-upgrade" "weight" 0) }}
{{- end }}
{{- range $job := $jobs }}
{{- with $ }}
---
# Gives new nodes their shards, and restarts the pods that are out of date.
{{ include "downpour.hookJob" (set $job "root" .) }}
      serviceAccountName: {{ $name }}-job
      containers:
        - name: apply
          {{- include "downpour.tool" . | nindent 10 }}
          args: [apply, --release={{ $name }}{{ if eq $job.name "recover" }}, --recover{{ end }}]
          env:
            {{- include "downpour.jobVariables" . | nindent 12 }}
          volumeMounts:
            - {name: topology, mountPath: /etc/downpour, readOnly: true}
            {{- include "downpour.secretMounts" . | nindent 12 }}
      volumes:
        {{- include "downpour.topologyOfValues" . | nindent 8 }}
        {{- include "downpour.secretVolumes" (dict "root" . "isEarly" false) | nindent 8 }}
{{- end }}
{{- end }}
