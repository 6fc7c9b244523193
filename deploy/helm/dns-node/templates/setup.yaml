{{- $name := include "dns-node.fullname" . }}
{{- $script := .Files.Get "files/cluster_secrets.py" }}
{{- $spec := include "dns-node.setup" . }}
# Makes the secrets of the cluster, which no manifest contains, and applies the settings.  A Job
# can't be changed, so each change makes one with another name.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-setup-{{ print $script $spec | sha256sum | trunc 8 }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dns-node.labels" . | nindent 4 }}
spec: {{- $spec | nindent 2 }}
---
# The same as a hook, so that an upgrade fails if the settings are not applied.  It can't replace
# the other Job: with --wait, Helm runs it only when the pods are ready, which need the secrets.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-upgrade
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dns-node.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec: {{- $spec | nindent 2 }}
  activeDeadlineSeconds: 900
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-setup
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dns-node.labels" . | nindent 4 }}
data:
  cluster_secrets.py: |
    {{- $script | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-setup
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dns-node.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-setup
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dns-node.labels" . | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $name }}-founding, {{ $name }}-https, {{ $name }}-join]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-setup
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dns-node.labels" . | nindent 4 }}
subjects: [{kind: ServiceAccount, name: {{ $name }}-setup, namespace: {{ .Release.Namespace }}}]
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-setup}
