{{- $name := .Release.Name -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  # The next installation compares its values with it, if the volumes are still there.
  annotations: {helm.sh/resource-policy: keep}
data:
  topology.yaml: |
    {{- include "downpour.topology" . | nindent 4 }}
{{- if .Values.store.url }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-store
data:
  {{- include "downpour.storeData" . | nindent 2 }}
{{- end }}
---
# The pods' names, which stand in for their addresses until they have started for the first time.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {app: {{ $name }}-nodes}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ $name }}}
  ports:
    - {name: admin, port: 7603}
---
# For back ends and staff. Phones use the gateway.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
spec:
  selector: {app: {{ $name }}}
  ports:
    - {name: http, port: 7600}
    - {name: resp, port: 7601}
    - {name: admin, port: 7603}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: {{ $name }}}
{{- range include "downpour.sets" . | fromJsonArray }}
{{- $labels := dict "app" $name }}
{{- if .zone }}{{ $_ := set $labels "downpour/zone" .zone }}{{ end }}
---
# Without zones, the selector, serviceName and claims must stay those of 0.9.0's manifest.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .name }}
  # It tells the Job `prepare` that there is nothing to take over.
  labels: {downpour/release: {{ $name }}}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .replicas }}
  # After a power loss, shards wait for all nodes that held them.
  podManagementPolicy: Parallel
  # The Job `apply` deletes one pod at a time, once its shards have their copies.
  updateStrategy: {type: OnDelete}
  minReadySeconds: 0
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ toJson $labels }}
      annotations:
        {{- /* A node takes up a new login of the store while it runs. */}}
        {{- $store := regexReplaceAll "//.*@" $.Values.store.url "//" }}
        downpour/read-at-start: {{ list $.Values.cores $store | toJson | sha256sum | trunc 16 | quote }}
        {{- with $.Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      # A node hands over its shards and writes snapshots before it exits.
      terminationGracePeriodSeconds: 180
      automountServiceAccountToken: false
      {{- include "downpour.pod" $ | nindent 6 }}
      {{- if or .zone $.Values.oneNodePerMachine }}
      affinity:
        {{- with .zone }}{{ include "downpour.inZone" . | nindent 8 }}{{ end }}
        {{- if $.Values.oneNodePerMachine }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: {{ $name }}}
        {{- end }}
      {{- end }}
      {{- if $.Values.tls.enabled }}
      # The certificate must have the pod's address, which nobody knows earlier. Only this
      # container sees the authority's key.
      initContainers:
        - name: certify
          {{- include "downpour.tool" $ | nindent 10 }}
          args:
            - certify
            - --authority=/run/downpour/authority
            - --to=/run/downpour/certificate/node.pem
            - --names=$(POD_IP),$(POD_NAME).{{ $name }}-nodes,$(POD_NAME).{{ $name }}-nodes.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }},{{ include "downpour.certificateNames" $ }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          volumeMounts:
            - {name: authority, mountPath: /run/downpour/authority, readOnly: true}
            - {name: certificate, mountPath: /run/downpour/certificate}
      {{- end }}
      containers:
        - name: downpour
          image: {{ include "downpour.image" $ | quote }}
          command: [downpour]
          args: [node]
          {{- include "downpour.container" $ | nindent 10 }}
          envFrom:
            - secretRef: {name: {{ $name }}}
          env:
            - name: DOWNPOUR_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- include "downpour.nodeVariables" $ | nindent 12 }}
            {{- include "downpour.tlsVariables" $ | nindent 12 }}
            {{- if $.Values.tls.enabled }}
            - {name: DOWNPOUR_CLUSTER_CERT, value: /run/downpour/certificate/node.pem}
            {{- end }}
          ports:
            - {name: http, containerPort: 7600}
            - {name: resp, containerPort: 7601}
            - {name: bus, containerPort: 7602}
            - {name: gossip, containerPort: 7602, protocol: UDP}
            - {name: admin, containerPort: 7603}
          resources: {{ merge (deepCopy $.Values.resources) (dict "requests" (dict "cpu" (add1 $.Values.cores | toString))) | toJson }}
          # A node with a long journal takes minutes to start.
          startupProbe:
            httpGet: {path: /healthz, port: admin}
            periodSeconds: 2
            failureThreshold: 450
          livenessProbe:
            httpGet: {path: /healthz, port: admin}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /servingz, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
          volumeMounts:
            - {name: data, mountPath: /var/lib/downpour}
            - {name: topology, mountPath: /etc/downpour, readOnly: true}
            {{- include "downpour.secretMounts" $ | nindent 12 }}
            {{- if $.Values.tls.enabled }}
            - {name: certificate, mountPath: /run/downpour/certificate, readOnly: true}
            {{- end }}
            {{- with $.Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: topology
          configMap: {name: {{ $name }}}
        {{- include "downpour.secretVolumes" (dict "root" $ "isEarly" false) | nindent 8 }}
        {{- if $.Values.tls.enabled }}
        - name: authority
          secret: {secretName: {{ $name }}-authority, defaultMode: 288}
        - name: certificate
          emptyDir: {medium: Memory}
        {{- end }}
        {{- with $.Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        {{- include "downpour.claimSpec" $ | nindent 8 }}
{{- end }}
