{{- /* What the schema cannot say. The Job `prepare` compares the values with the running cluster. */ -}}
{{- if eq (empty .Values.store.url) (empty .Values.store.existingSecret) }}
  {{- fail "set either store.url or store.existingSecret" }}
{{- end }}
{{- if and .Values.store.ca .Values.store.existingSecret }}
  {{- fail "store.ca needs store.url; add the key ca.pem to your own Secret instead" }}
{{- end }}
{{- if lt (int .Values.nodes) (int .Values.copies) }}
  {{- fail (printf "%v nodes cannot hold %v copies of a shard; raise nodes" .Values.nodes .Values.copies) }}
{{- end }}
{{- if lt (int .Values.nodes) (len .Values.zones) }}
  {{- fail (printf "%v nodes cannot fill %d zones; raise nodes" .Values.nodes (len .Values.zones)) }}
{{- end }}
{{- if gt (int .Values.cores) (int .Values.shards) }}
  {{- fail (printf "%v cores are more than the %v shards" .Values.cores .Values.shards) }}
{{- end }}
{{- if and .Values.backup.restore (not .Values.backup.claim) }}
  {{- fail "backup.restore needs backup.claim, the volume with the backups" }}
{{- end }}
{{- range include "downpour.sets" . | fromJsonArray }}
  {{- if gt (len .name) 45 }}
    {{- fail (printf "the name %s has over 45 characters; choose a shorter name for the release" .name) }}
  {{- end }}
{{- end }}
{{- $own := "NAME ADVERTISE HTTP RESP BUS ADMIN TOPOLOGY DATA CORES SHARDS PROTOCOL CLUSTER_TLS CLUSTER_CERT CLUSTER_CA STORE_URL" }}
{{- range print $own " " (include "downpour.ownSecrets" .) | splitList " " }}
  {{- if or (hasKey $.Values.settings (print "DOWNPOUR_" .)) (hasKey $.Values.settings (print "DOWNPOUR_" . "_FILE")) }}
    {{- fail (printf "settings: the chart sets DOWNPOUR_%s itself; see values.yaml" .) }}
  {{- end }}
{{- end }}
