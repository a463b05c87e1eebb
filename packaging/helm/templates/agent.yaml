{{- $labels := include "cordon.labels" (list . "agent") }}
{{- with .Values.agent }}
{{- $programDir := .programDir | default (ternary "/opt/cordon" "/var/lib/toolbox/cordon" (not $.Values.gke)) }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $.Release.Name }}-agent
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{ $labels }}
  # An agent that does not start with a new configuration stops the update at the first node.
  minReadySeconds: 15
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      hostPID: true
      hostNetwork: true
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: {{ toJson $.Values.image.pullSecrets }}
      priorityClassName: {{ quote .priorityClassName }}
      nodeSelector: {{ toJson .nodeSelector }}
      affinity: {{ toJson .affinity }}
      tolerations: {{ toJson .tolerations }}
      containers:
        - name: agent
          image: {{ include "cordon.image" (list $ "cordon-agent") }}
          securityContext: {privileged: true, readOnlyRootFilesystem: true}
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{ toJson .resources }}
          env:
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: PROGRAM_DIR, value: {{ quote $programDir }}}
            - {name: RECORDER, value: {{ quote .recorder }}}
            - {name: AGENT_CONFIG, value: {{ .config | replace "$" "$$" | quote }}}
          volumeMounts:
            - {name: programs, mountPath: /node/programs}
            - {name: config, mountPath: /node/config}
            - {name: state, mountPath: /node/state}
            - {name: join, mountPath: /chart/join}
            {{- if .filesSecret }}
            - {name: files, mountPath: /chart/files}
            {{- end }}
      volumes:
        - {name: programs, hostPath: {path: {{ quote $programDir }}, type: DirectoryOrCreate}}
        - {name: config, hostPath: {path: /etc/cordon, type: DirectoryOrCreate}}
        - {name: state, hostPath: {path: /var/lib/cordon, type: DirectoryOrCreate}}
        - {name: join, secret: {secretName: {{ quote $.Values.joinSecret }}, optional: true}}
        {{- if .filesSecret }}
        - {name: files, secret: {secretName: {{ quote .filesSecret }}}}
        {{- end }}
{{- end }}
