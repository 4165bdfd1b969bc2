# Three nodes as a StatefulSet. Deploying.md says how to use this file, and what of it is tested.
apiVersion: v1
kind: ConfigMap
metadata:
  name: downpour
data:
  # A pod can be on any machine, so each has a zone of its own, and the anti-affinity below keeps
  # the copies of a shard apart.
  topology.yaml: |
    version: 1
    cluster: live
    # This can never change. Choose about four for each event loop of the largest cluster you expect.
    shards: 256
    # The event loops of each pod. Request one CPU more, below.
    cores: 2
    replicas: 2
    arbiter: store
    regions:
      - name: here
        nodes:
          - {name: downpour-0, zone: pod-0, host: downpour-0.downpour-nodes}
          - {name: downpour-1, zone: pod-1, host: downpour-1.downpour-nodes}
          - {name: downpour-2, zone: pod-2, host: downpour-2.downpour-nodes}
---
# The pods' names, which stand in for their addresses until they have started for the first time.
apiVersion: v1
kind: Service
metadata:
  name: downpour-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: downpour}
  ports:
    - {name: admin, port: 7603}
---
# For an ingress (HTTP only) and for back ends.
apiVersion: v1
kind: Service
metadata:
  name: downpour
spec:
  selector: {app: downpour}
  ports:
    - {name: http, port: 7600}
    - {name: resp, port: 7601}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: downpour
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: downpour}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: downpour
spec:
  serviceName: downpour-nodes
  replicas: 3
  # After a power loss, shards wait for all nodes that held them. Updates still go one at a time.
  podManagementPolicy: Parallel
  # A ready node may still be copying its shards back. Allow for that before the next one stops.
  minReadySeconds: 60
  selector:
    matchLabels: {app: downpour}
  template:
    metadata:
      labels: {app: downpour}
    spec:
      # A node hands over its shards and writes snapshots before it exits.
      terminationGracePeriodSeconds: 180
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: downpour}
      containers:
        - name: downpour
          # Replace it with your own build of `topology/package image`.
          image: registry.invalid/downpour:latest
          args: [node]
          envFrom:
            - secretRef: {name: downpour}
          env:
            - name: DOWNPOUR_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # The name server may still have the previous pod's address, so use the real one.
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - {name: DOWNPOUR_ADVERTISE, value: "$(POD_IP)"}
            - {name: DOWNPOUR_HTTP, value: "$(POD_IP):7600"}
            - {name: DOWNPOUR_RESP, value: "$(POD_IP):7601"}
            - {name: DOWNPOUR_BUS, value: "$(POD_IP):7602"}
            # Also on localhost, where `kubectl port-forward` connects.
            - {name: DOWNPOUR_ADMIN, value: "0.0.0.0:7603"}
            # RESP and the admin API go in clear until you mount a DOWNPOUR_CLUSTER_CERT.
            - {name: DOWNPOUR_CLUSTER_TLS, value: "off"}
            - {name: DOWNPOUR_TOPOLOGY, value: /etc/downpour/topology.yaml}
            - {name: DOWNPOUR_DATA, value: /var/lib/downpour/data}
          ports:
            - {name: http, containerPort: 7600}
            - {name: resp, containerPort: 7601}
            - {name: bus, containerPort: 7602}
            - {name: gossip, containerPort: 7602, protocol: UDP}
            - {name: admin, containerPort: 7603}
          # No CPU limit: a throttled node misses heartbeats, and loses its shards.
          resources:
            requests: {cpu: "3", memory: 4Gi}
            limits: {memory: 4Gi}
          # A node with a long journal takes minutes to start.
          startupProbe:
            httpGet: {path: /healthz, port: admin}
            periodSeconds: 5
            failureThreshold: 180
          livenessProbe:
            httpGet: {path: /healthz, port: admin}
            timeoutSeconds: 5
            failureThreshold: 6
          # The Service follows this. A rolling update waits for it too, so remove drained nodes first.
          readinessProbe:
            httpGet: {path: /servingz, port: admin}
            periodSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/downpour}
            - {name: topology, mountPath: /etc/downpour, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: topology
          configMap: {name: downpour}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
