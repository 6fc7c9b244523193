apiVersion: v1
kind: Pod
metadata:
  name: {{ include "dns-node.fullname" . }}-test
  namespace: {{ .Release.Namespace }}
  labels: {app.kubernetes.io/name: {{ include "dns-node.name" . }}-test}
  annotations: {helm.sh/hook: test, helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
spec:
  {{- include "dns-node.jobPod" . | nindent 2 }}
  automountServiceAccountToken: false
  containers:
    - name: query
      {{- include "dns-node.jobContainer" . | nindent 6 }}
      args: [query, "@{{ include "dns-node.fullname" . }}", localhost, A]
