{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "dns-node.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dns-node.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "dns-node.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: dns-udp, protocol: UDP}, {port: dns-tcp}, {port: metrics}]
    - ports: [{port: http}]
      {{- with .Values.networkPolicy.httpFrom }}
      from: {{- toYaml . | nindent 8 }}
        - podSelector:
            matchLabels: {app.kubernetes.io/name: {{ include "dns-node.name" $ }}-setup}
      {{- end }}
    - ports: [{port: raft}]
      from:
        - podSelector:
            matchLabels: {{- include "dns-node.selector" . | nindent 14 }}
{{- end }}
