{{- $name := include "dns-node.fullname" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dns-node.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.voters.replicas }}
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels:
      {{- include "dns-node.selector" . | nindent 6 }}
      app.kubernetes.io/component: voter
  template:
    metadata:
      labels:
        {{- include "dns-node.labels" . | nindent 8 }}
        app.kubernetes.io/component: voter
      annotations:
        checksum/configuration: {{ include (print $.Template.BasePath "/configuration.yaml") . | sha256sum | trunc 16 | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "dns-node.pod" . | nindent 6 }}
      {{- include "dns-node.spread" (dict "root" . "component" "voter") | nindent 6 }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ add .Values.service.drainSeconds 30 }}
      containers:
        - name: dns-node
          {{- include "dns-node.container" . | nindent 10 }}
          command:
            - sh
            - -euc
            - |
              export DNS_NODE_ID=${HOSTNAME##*-}
              # Some storage drivers apply fsGroup to all files at every mount.
              chmod -R go= "node-$DNS_NODE_ID" 2>/dev/null || true
              export DNS_NODE_AUTOMATION_TOKEN_FILE=/run/dns-node/founding/token
              exec dns-node --found-or-join /run/dns-node/founding/secret /run/dns-node/join/voter
          env:
            - {name: DNS_NODE_CONFIG, value: /etc/dns-node/dns-config.json}
            - {name: DNS_NODE_ADMIN_PASSWORD_FILE, value: /run/dns-node/founding/password}
            - {name: DNS_NODE_WORKERS, value: {{ .Values.voters.processes | quote }}}
            {{- with .Values.voters.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: dns-udp, containerPort: 5353, protocol: UDP}
            - {name: dns-tcp, containerPort: 5353}
            - {name: http, containerPort: 8080}
            - {name: metrics, containerPort: 9153}
            - {name: raft, containerPort: 4321}
          {{- include "dns-node.probes" . | nindent 10 }}
          resources: {{- toYaml .Values.voters.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/dns-node}
            - {name: tmp, mountPath: /tmp}
            - {name: configuration, mountPath: /etc/dns-node}
            - {name: founding, mountPath: /run/dns-node/founding}
            - {name: https, mountPath: /run/dns-node/https}
            - {name: join, mountPath: /run/dns-node/join}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: configuration, configMap: {name: {{ $name }}}}
        - {name: founding, secret: {secretName: {{ $name }}-founding, defaultMode: 0440}}
        - {name: https, secret: {secretName: {{ $name }}-https, defaultMode: 0440}}
        - name: join
          secret: {secretName: {{ $name }}-join, optional: true, defaultMode: 0440, items: [{key: voter, path: voter}]}
      {{- with .Values.voters.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.voters.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.voters.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.voters.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.voters.storage.size }}}}
---
# The names under which voters reach each other, from the first moment on.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dns-node.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "dns-node.selector" . | nindent 4 }}
    app.kubernetes.io/component: voter
  ports:
    - {name: raft, port: 4321, targetPort: raft}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dns-node.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "dns-node.selector" . | nindent 6 }}
      app.kubernetes.io/component: voter
