{{- /*
An isolated host can reach only the fixed addresses of the coordinators, and neither Services nor the cluster's DNS. So
each coordinator uses the network of one node. Its volume keeps it on that node.
*/}}
{{- $labels := include "cordon.labels" (list . "coordinator") }}
{{- $name := printf "%s-coordinator" .Release.Name }}
{{- $names := list }}
{{- range $index, $member := .Values.coordinators.members }}
{{- $names = append $names (required "each of coordinators.members needs a `name`" $member.name) }}
apiVersion: v1
kind: PersistentVolume
metadata:
  name: {{ $.Release.Namespace }}-{{ $name }}-{{ $index }}
  labels: {{ $labels }}
spec:
  accessModes: [ReadWriteOnce]
  # Kubernetes demands a size, and does not enforce it.
  capacity: {storage: 1Gi}
  claimRef: {namespace: {{ quote $.Release.Namespace }}, name: data-{{ $name }}-{{ $index }}}
  hostPath: {path: {{ printf "%s/%s" $.Values.coordinators.dataDir $member.name | quote }}, type: DirectoryOrCreate}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions:
            - {key: kubernetes.io/hostname, operator: In, values: [{{ required "each of coordinators.members needs a `node`" $member.node | quote }}]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-{{ $index }}
  labels: {{ $labels }}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
  storageClassName: ""
  volumeName: {{ $.Release.Namespace }}-{{ $name }}-{{ $index }}
---
{{- end }}
{{- if $names }}
{{- with .Values.coordinators }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  serviceName: {{ $name }}
  replicas: {{ len $names }}
  podManagementPolicy: Parallel
  # A restarted member catches up before the next one stops.
  minReadySeconds: 30
  selector:
    matchLabels: {{ $labels }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], storageClassName: "", resources: {requests: {storage: 1Gi}}}
  template:
    metadata:
      # With the label `criticality`, isolating the node of a coordinator needs approval.
      labels: {{ merge (dict "criticality" "critical") (fromJson $labels) | toJson }}
    spec:
      hostNetwork: true
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: {{ toJson $.Values.image.pullSecrets }}
      tolerations: {{ toJson .tolerations }}
      initContainers:
        - name: prepare
          image: {{ include "cordon.image" (list $ "cordon") }}
          command: [prepare-coordinator]
          securityContext: {runAsUser: 0, runAsGroup: 0, readOnlyRootFilesystem: true}
          terminationMessagePolicy: FallbackToLogsOnError
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MEMBERS, value: {{ join " " $names | quote }}}
            - {name: HOOKS, value: {{ quote .hooks }}}
            - {name: COORDINATOR_CONFIG, value: {{ .config | replace "$" "$$" | quote }}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/cordon}
            - {name: members, mountPath: /chart/members}
            {{- if .filesSecret }}
            - {name: files, mountPath: /chart/files}
            {{- end }}
      containers:
        - name: coordinator
          image: {{ include "cordon.image" (list $ "cordon") }}
          command: [cordon-coordinator]
          securityContext: {{ include "cordon.unprivileged" . }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{ toJson .resources }}
          readinessProbe:
            exec: {command: [grep, -qf, /etc/cordon/listening, /proc/net/tcp, /proc/net/tcp6]}
            timeoutSeconds: 10
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/cordon, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, emptyDir: {medium: Memory}}
        - {name: tmp, emptyDir: {}}
        - {name: members, secret: {secretName: {{ quote .membersSecret }}, optional: true}}
        {{- if .filesSecret }}
        - {name: files, secret: {secretName: {{ quote .filesSecret }}}}
        {{- end }}
{{- end }}
{{- end }}
