{{/* Each of these takes a list of the chart's context and a name. */}}
{{- define "cordon.image" -}}
{{- $root := first . -}}
{{ printf "%s/%s:%v" $root.Values.image.registry (last .) ($root.Values.image.tag | default $root.Chart.AppVersion) | quote }}
{{- end }}

{{- define "cordon.labels" -}}
{{ dict "app.kubernetes.io/name" "cordon" "app.kubernetes.io/instance" (first .).Release.Name "app.kubernetes.io/component" (last .) | toJson }}
{{- end }}

{{- define "cordon.unprivileged" -}}
{runAsNonRoot: true, allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
{{- end }}
