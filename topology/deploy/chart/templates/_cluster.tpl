{{/* The StatefulSets, as JSON. Zones are sorted, so that their order in the values moves no node. */}}
{{- define "downpour.sets" -}}
{{- $sets := list -}}
{{- $count := len .Values.zones -}}
{{- range $place, $zone := sortAlpha .Values.zones -}}
  {{- $replicas := div (sub (add $.Values.nodes $count) (add1 $place)) $count -}}
  {{- $sets = append $sets (dict "name" (printf "%s-%s" $.Release.Name $zone) "zone" $zone "replicas" $replicas) -}}
{{- end -}}
{{- $sets | default (list (dict "name" .Release.Name "zone" "" "replicas" .Values.nodes)) | toJson -}}
{{- end }}

{{/* The nodes, as JSON. A node has its pod's name. */}}
{{- define "downpour.nodes" -}}
{{- $nodes := list -}}
{{- range $set := include "downpour.sets" . | fromJsonArray -}}
  {{- range $ordinal := until (int $set.replicas) -}}
    {{- $nodes = append $nodes (dict "name" (printf "%s-%d" $set.name $ordinal) "zone" $set.zone "ordinal" $ordinal) -}}
  {{- end -}}
{{- end -}}
{{- toJson $nodes -}}
{{- end }}

{{- define "downpour.topology" -}}
version: 1
cluster: {{ quote .Values.cluster }}
shards: {{ .Values.shards }}
cores: {{ .Values.cores }}
{{- with .Values.peakCores }}
peak-cores: {{ . }}
{{- end }}
loop-ports: 7610
replicas: {{ .Values.copies }}
arbiter: store
regions:
  - name: {{ quote .Values.region }}
    nodes:
    {{- range include "downpour.nodes" . | fromJsonArray }}
      - {name: {{ .name }}, zone: {{ .zone | default (printf "pod-%d" (int .ordinal)) | quote }}, host: {{ .name }}.{{ $.Release.Name }}-nodes}
    {{- end }}
{{- end }}

{{/* The names in each node's certificate, beside its address. */}}
{{- define "downpour.certificateNames" -}}
{{- $names := list "localhost" "127.0.0.1" -}}
{{- range list .Release.Name (printf "%s-nodes" .Release.Name) -}}
  {{- $full := printf "%s.%s" . $.Release.Namespace -}}
  {{- $names = concat $names (list . $full (printf "%s.svc" $full) (printf "%s.svc.%s" $full $.Values.clusterDomain)) -}}
{{- end -}}
{{- concat $names .Values.tls.names | uniq | join "," -}}
{{- end }}

{{- define "downpour.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ quote .Values.storage.size }}}
{{- end }}

{{- define "downpour.storeData" -}}
DOWNPOUR_STORE_URL: {{ b64enc .Values.store.url }}
{{- with .Values.store.ca }}
ca.pem: {{ b64enc . }}
{{- end }}
{{- end }}

{{/* The keys of the release's Secret that `downpour kubernetes prepare` creates. */}}
{{- define "downpour.ownSecrets" -}}
CLUSTER_KEY TOKEN_KEY RESP_USERS ADMIN_TOKEN ADMIN_READ_TOKEN ADMIN_ERASE_TOKEN
{{- end }}

{{/* Replaces text of an example file, and fails if the file no longer has it. */}}
{{- define "downpour.edit" -}}
{{- $text := .text -}}
{{- range $pattern, $new := .edits -}}
  {{- if not (regexMatch $pattern $text) }}{{ fail (printf "the example file lacks %s" $pattern) }}{{ end -}}
  {{- $text = regexReplaceAllLiteral $pattern $text $new -}}
{{- end -}}
{{- $text -}}
{{- end }}
