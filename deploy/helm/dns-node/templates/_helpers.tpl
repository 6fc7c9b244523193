{{- define "dns-node.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 40 | trimSuffix "-" }}
{{- end }}

{{- define "dns-node.fullname" -}}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride | trunc 40 | trimSuffix "-" }}
{{- else if contains (include "dns-node.name" .) .Release.Name }}
{{- .Release.Name | trunc 40 | trimSuffix "-" }}
{{- else }}
{{- printf "%s-%s" .Release.Name (include "dns-node.name" .) | trunc 40 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{- define "dns-node.selector" -}}
app.kubernetes.io/name: {{ include "dns-node.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "dns-node.labels" -}}
{{ include "dns-node.selector" . }}
app.kubernetes.io/version: {{ .Values.image.tag | default "" | splitList "@" | first | default .Chart.AppVersion | trunc 63 | trimAll "-_." | quote }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "dns-node.image" -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
{{ .Values.image.repository }}{{ if not (hasPrefix "@" $tag) }}:{{ end }}{{ $tag }}
{{- end }}

{{/* What all pods have in common: the image's user, and no rights at all. */}}
{{- define "dns-node.pod" -}}
{{- with .Values.image.pullSecrets -}}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{ end }}
{{- with .Values.priorityClassName -}}
priorityClassName: {{ . }}
{{ end -}}
# The variables that Kubernetes makes for Services look like those of dns-node.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "dns-node.container" -}}
image: {{ include "dns-node.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Pods that run once go where the voters may run. */}}
{{- define "dns-node.jobPod" -}}
{{ include "dns-node.pod" . }}
restartPolicy: Never
{{- with .Values.voters.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.voters.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with (.Values.voters.affinity).nodeAffinity }}
affinity:
  nodeAffinity: {{- toYaml . | nindent 4 }}
{{- end }}
{{- end }}

{{/* The default is here, because `helm upgrade --reuse-values` ignores new values. */}}
{{- define "dns-node.jobContainer" -}}
{{ include "dns-node.container" . }}
{{- with (.Values.jobs).resources }}
resources: {{- toYaml . | nindent 2 }}
{{- else }}
resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {cpu: 500m, memory: 256Mi}}
{{- end }}
{{- end }}

{{/* A pod stays ready without a majority: it goes on answering DNS. */}}
{{- define "dns-node.probes" -}}
startupProbe:
  httpGet: {path: /health/live, port: http}
  periodSeconds: 2
  failureThreshold: 300
livenessProbe:
  httpGet: {path: /health/live, port: http}
  periodSeconds: 10
  failureThreshold: 6
readinessProbe:
  httpGet: {path: /health/ready, port: http}
  periodSeconds: 2
# It still answers until load balancers have noticed that it is leaving.
lifecycle: {preStop: {exec: {command: [sleep, {{ .Values.service.drainSeconds | quote }}]}}}
{{- end }}

{{/*
The settings of the cluster, as JSON.  The private addresses may use the resolver only while nothing
outside Kubernetes reaches the Service.  Charts before 2.0 had them in values.yaml, from where
`helm upgrade --reuse-values` copies them.
*/}}
{{- define "dns-node.settings" -}}
{{- $private := list "127.0.0.0/8" "::1" "10.0.0.0/8" "100.64.0.0/10" "172.16.0.0/12" "192.168.0.0/16" "fc00::/7" }}
{{- $settings := deepCopy (.Values.settings | default dict) }}
{{- if eq (toJson (get $settings "access.recursion")) (toJson $private) }}
{{- $_ := unset $settings "access.recursion" }}
{{- end }}
{{- if and (eq .Values.service.type "ClusterIP") (not (hasKey $settings "access.recursion")) }}
{{- $_ := set $settings "access.recursion" $private }}
{{- end }}
{{- toJson $settings }}
{{- end }}

{{/* The spec of a Job that runs files/cluster_secrets.py. */}}
{{- define "dns-node.setup" -}}
{{- $name := include "dns-node.fullname" . -}}
backoffLimit: 20
ttlSecondsAfterFinished: 600
# A setting that was refused would be refused again.
podFailurePolicy:
  rules: [{action: FailJob, onExitCodes: {operator: In, values: [78]}}]
template:
  metadata:
    labels: {app.kubernetes.io/name: {{ include "dns-node.name" . }}-setup}
  spec:
    {{- include "dns-node.jobPod" . | nindent 4 }}
    serviceAccountName: {{ $name }}-setup
    containers:
      - name: setup
        {{- include "dns-node.jobContainer" . | nindent 8 }}
        command: [/opt/dns-node/bin/python, -u, /setup/cluster_secrets.py]
        env:
          - {name: NAME, value: {{ $name }}}
          {{- /* Kubernetes would expand $(NAME) and $$. */}}
          - {name: SETTINGS, value: {{ include "dns-node.settings" . | replace "$" "\\u0024" | replace "'" "''" | squote }}}
        volumeMounts:
          - {name: setup, mountPath: /setup}
    volumes:
      - {name: setup, configMap: {name: {{ $name }}-setup}}
{{- end }}

{{- define "dns-node.spread" -}}
topologySpreadConstraints:
  - topologyKey: kubernetes.io/hostname
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        {{- include "dns-node.selector" .root | nindent 8 }}
        app.kubernetes.io/component: {{ .component }}
{{- end }}
