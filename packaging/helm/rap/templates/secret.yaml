{{- if .Values.join.token }}
apiVersion: v1
kind: Secret
metadata: {{- include "rap.metadata" . | nindent 2 }}
data:
  token: {{ .Values.join.token | b64enc | quote }}
{{- end }}
