apiVersion: v1
kind: Namespace
metadata: {name: dns-node-operator}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: dns-node-operator, namespace: dns-node-operator}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: dns-node-operator}
rules:
  - apiGroups: [dns.dns-go.io, dns.piwi3910.io, externaldns.k8s.io]
    resources: ["*"]
    verbs: [get, list, watch, patch, update]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create]
  - apiGroups: ["", apps, batch, autoscaling, policy, networking.k8s.io, rbac.authorization.k8s.io]
    resources:
      [services, configmaps, secrets, serviceaccounts, statefulsets, deployments, jobs,
       horizontalpodautoscalers, poddisruptionbudgets, networkpolicies, roles, rolebindings]
    verbs: [get, create, patch]
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: [delete]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, create, patch]
  - apiGroups: [""]
    resources: [services]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: dns-node-operator}
subjects: [{kind: ServiceAccount, name: dns-node-operator, namespace: dns-node-operator}]
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: dns-node-operator}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dns-node-operator
  namespace: dns-node-operator
  labels: {app.kubernetes.io/name: dns-node-operator}
spec:
  replicas: 1
  strategy: {type: Recreate} # never two at a time
  selector: {matchLabels: {app.kubernetes.io/name: dns-node-operator}}
  template:
    metadata: {labels: {app.kubernetes.io/name: dns-node-operator}}
    spec:
      serviceAccountName: dns-node-operator
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: operator
          image: dns-node-operator:latest
          imagePullPolicy: IfNotPresent
          args: [--liveness=http://0.0.0.0:8080/healthz]
          env: [{name: POD_ID, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          livenessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 20}
          resources: {requests: {cpu: 20m, memory: 96Mi}, limits: {memory: 256Mi}}
          volumeMounts: [{name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
