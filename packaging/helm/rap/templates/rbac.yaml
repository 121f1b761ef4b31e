apiVersion: v1
kind: ServiceAccount
metadata: {{- include "rap.metadata" . | nindent 2 }}
automountServiceAccountToken: false
{{- if .Values.impersonation.enabled }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{- include "rap.clusterMetadata" . | nindent 2 }}
rules:
  {{- range $resource := list "users" "groups" }}
  - apiGroups: [""]
    verbs: [impersonate]
    resources: [{{ $resource }}]
    {{- with get $.Values.impersonation $resource }}
    resourceNames: {{ toJson . }}
    {{- end }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{- include "rap.clusterMetadata" . | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ (include "rap.clusterMetadata" . | fromYaml).name | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ .Release.Name | quote }}
    namespace: {{ .Release.Namespace | quote }}
{{- end }}
