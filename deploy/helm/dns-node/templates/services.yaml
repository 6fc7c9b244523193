{{- $name := include "dns-node.fullname" . }}
{{- /*
A Service never changes its protocols, because patches identify ports by their number alone.  So with
service.split, the first Service stays inside Kubernetes, and two more take its type.
*/}}
{{- $services := dict "" (list "UDP" "TCP") }}
{{- if .Values.service.split }}
{{- $services = merge $services (dict "-udp" (list "UDP") "-tcp" (list "TCP")) }}
{{- end }}
{{- /* Charts before 2.0 gave the first Service only UDP.  It keeps that port, and so its address. */}}
{{- if eq 1 (lookup "v1" "Service" .Release.Namespace $name | dig "spec" "ports" list | len) }}
{{- if not .Values.service.split }}
{{- fail (printf "An upgrade can't add TCP to the Service %s. Run this first, which may change its address: kubectl delete service -n %s %s" $name .Release.Namespace $name) }}
{{- end }}
{{- $services = dict "" (list "UDP") "-tcp" (list "TCP") }}
{{- end }}
{{- range $suffix, $protocols := $services }}
{{- $isInner := and (not $suffix) (hasKey $services "-udp") }}
{{- $service := ternary (dict "type" "ClusterIP") $.Values.service $isInner }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}{{ $suffix }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "dns-node.labels" $ | nindent 4 }}
  {{- with $service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  {{- if ne $service.type "ClusterIP" }}
  externalTrafficPolicy: {{ $service.externalTrafficPolicy }}
  {{- end }}
  {{- with $service.loadBalancerClass }}
  loadBalancerClass: {{ . }}
  {{- end }}
  {{- if and $.Values.service.clusterIP (not $suffix) }}
  clusterIP: {{ $.Values.service.clusterIP }}
  {{- end }}
  ipFamilyPolicy: PreferDualStack
  selector: {{- include "dns-node.selector" $ | nindent 4 }}
  ports:
    {{- range $protocols }}
    - {name: dns-{{ lower . }}, port: 53, targetPort: dns-{{ lower . }}, protocol: {{ . }}}
    {{- end }}
---
{{- end }}
# The web page and the HTTP interface.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-http
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "dns-node.labels" . | nindent 4 }}
    app.kubernetes.io/component: http
spec:
  selector:
    {{- include "dns-node.selector" . | nindent 4 }}
    app.kubernetes.io/component: voter
  ports:
    - {name: https, port: 443, targetPort: http}
