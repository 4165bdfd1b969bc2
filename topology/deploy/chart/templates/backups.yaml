{{- $name := .Release.Name -}}
{{- if .Values.backup.claim }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
spec:
  schedule: {{ quote .Values.backup.schedule }}
  {{- with .Values.backup.timeZone }}
  timeZone: {{ quote . }}
  {{- end }}
  concurrencyPolicy: Forbid
  # A backup pauses the nodes for a moment, so a missed one must not start during the evening's show.
  startingDeadlineSeconds: 3600
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels: {app: {{ $name }}-job}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          {{- include "downpour.pod" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "downpour.tool" . | nindent 14 }}
              args: [backup, /backups, --keep={{ .Values.backup.keep }}{{ if .Values.backup.movedExports }}, --moved-exports{{ end }}]
              env:
                {{- include "downpour.secretVariables" . | nindent 16 }}
                {{- include "downpour.tlsVariables" . | nindent 16 }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: topology, mountPath: /etc/downpour, readOnly: true}
                {{- include "downpour.secretMounts" . | nindent 16 }}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: {{ .Values.backup.claim }}}
            - name: topology
              configMap: {name: {{ $name }}}
            {{- include "downpour.secretVolumes" (dict "root" . "isEarly" false) | nindent 12 }}
{{- end }}
{{- /* Not only at an installation: after one that has failed, Helm's next attempt is an upgrade. */}}
{{- if .Values.backup.restore }}
{{- /* The store comes first. Unless it is empty, no volume is written. */}}
{{- range $place, $node := prepend (include "downpour.nodes" . | fromJsonArray) dict }}
---
{{ include "downpour.hookJob" (dict "root" $ "name" (printf "restore-%d" $place) "events" "pre-install,pre-upgrade" "weight" (add 2 $place) "hasClaims" true) }}
      {{- if $node }}
      automountServiceAccountToken: false
      {{- else }}
      serviceAccountName: {{ $name }}-job
      {{- end }}
      {{- with $node.zone }}
      affinity:
        {{- include "downpour.inZone" . | nindent 8 }}
      {{- end }}
      containers:
        - name: restore
          {{- include "downpour.tool" $ | nindent 10 }}
          args:
            - restore
            - /backups
            - {{ quote $.Values.backup.restore }}
            - --release={{ $name }}
            {{- with $node.name }}
            - --node={{ . }}
            {{- else }}
            - {{ print "--claim=" (include "downpour.claimSpec" $ | fromYaml | toJson) | quote }}
            {{- end }}
          env:
            {{- include "downpour.secretVariables" $ | nindent 12 }}
          volumeMounts:
            - {name: backups, mountPath: /backups, readOnly: true}
            - {name: topology, mountPath: /etc/downpour, readOnly: true}
            {{- if $node }}
            - {name: data, mountPath: /var/lib/downpour}
            {{- end }}
            {{- include "downpour.secretMounts" $ | nindent 12 }}
      volumes:
        - name: backups
          persistentVolumeClaim: {claimName: {{ $.Values.backup.claim }}, readOnly: true}
        {{- with $node.name }}
        - name: data
          persistentVolumeClaim: {claimName: data-{{ . }}}
        {{- end }}
        {{- include "downpour.topologyOfValues" $ | nindent 8 }}
        {{- include "downpour.secretVolumes" (dict "root" $ "isEarly" true) | nindent 8 }}
{{- end }}
{{- end }}
