{{- if and .Values.gke .Values.agent.priorityClassName }}
# Outside of kube-system, GKE admits pods of a critical priority class only if a quota covers that class.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: {{ .Release.Name }}-agent
  labels: {{ include "cordon.labels" (list . "agent") }}
spec:
  hard: {pods: 100k}
  scopeSelector:
    matchExpressions: [{scopeName: PriorityClass, operator: In, values: [{{ quote .Values.agent.priorityClassName }}]}]
{{- end }}
