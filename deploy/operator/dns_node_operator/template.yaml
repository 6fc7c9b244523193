# From the chart in deploy/helm, by scripts/render-manifests.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: cluster-name
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: dns-node
      app.kubernetes.io/instance: cluster-name
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: dns-udp, protocol: UDP}, {port: dns-tcp}, {port: metrics}]
    - ports: [{port: http}]
    - ports: [{port: raft}]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: dns-node
              app.kubernetes.io/instance: cluster-name
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: cluster-name
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: dns-node
      app.kubernetes.io/instance: cluster-name
      app.kubernetes.io/component: voter
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: cluster-name-workers
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
spec:
  maxUnavailable: 25%
  selector:
    matchLabels:
      app.kubernetes.io/name: dns-node
      app.kubernetes.io/instance: cluster-name
      app.kubernetes.io/component: worker
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: cluster-name-setup
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: cluster-name
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
data:
  dns-config.json: |
    {
      "data_dir": "/var/lib/dns-node/node-{id}",
      "http": {
        "certificate": "/run/dns-node/https/tls.crt",
        "key": "/run/dns-node/https/tls.key"
      },
      "nodes": {
        "0": {
          "http_loc": [
            "0.0.0.0:8080",
            "[::]:8080"
          ],
          "metrics_loc": [
            "0.0.0.0:9153",
            "[::]:9153"
          ],
          "query_loc": [
            "0.0.0.0:5353",
            "[::]:5353"
          ],
          "raft_listen": "[::]:4321",
          "raft_loc": "cluster-name-0.cluster-name-peers:4321"
        },
        "1": {
          "http_loc": [
            "0.0.0.0:8080",
            "[::]:8080"
          ],
          "metrics_loc": [
            "0.0.0.0:9153",
            "[::]:9153"
          ],
          "query_loc": [
            "0.0.0.0:5353",
            "[::]:5353"
          ],
          "raft_listen": "[::]:4321",
          "raft_loc": "cluster-name-1.cluster-name-peers:4321"
        },
        "2": {
          "http_loc": [
            "0.0.0.0:8080",
            "[::]:8080"
          ],
          "metrics_loc": [
            "0.0.0.0:9153",
            "[::]:9153"
          ],
          "query_loc": [
            "0.0.0.0:5353",
            "[::]:5353"
          ],
          "raft_listen": "[::]:4321",
          "raft_loc": "cluster-name-2.cluster-name-peers:4321"
        }
      }
    }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: cluster-name-setup
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
data:
  cluster_secrets.py: |
    """Make the secrets of a new cluster in Kubernetes.
    
    This runs as a Job in the image of dns-node.  First it makes two Secrets, for which the voters wait:
    NAME-founding with the founding secret and the administrator's password, and NAME-https with a
    certificate.  When the voters have formed the cluster, it sets the SETTINGS and makes NAME-join with
    the join tokens, for which the workers wait.  Secrets that exist stay as they are.
    """
    
    import base64
    import contextlib
    import datetime
    import json
    import os
    import secrets
    import ssl
    import sys
    import time
    import urllib.error
    import urllib.request
    from typing import Any
    
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec
    
    ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
    TIMEOUT_S = 600
    YEARS = 30
    LABEL = "dns-node/settings"
    REPLY_MAX = 16 << 20
    
    
    class Refused(Exception):
        """The server has refused a request; *status* is its HTTP status."""
    
        def __init__(self, status: int, text: str):
            with contextlib.suppress(KeyError, TypeError, ValueError):  # others say it differently
                text = json.loads(text)["detail"]
            super().__init__(f"status {status}: {text}")
            self.status = status
    
    
    class Stay(urllib.request.HTTPRedirectHandler):
        """Follows no redirection: what is sent to one server is for no other."""
    
        def redirect_request(self, *_: Any) -> None:
            """Return None, which makes the redirection an error."""
    
    
    class Server:
        """An HTTPS server that is known by the certificate *authority* (PEM)."""
    
        def __init__(self, url: str, authority: str, headers: dict[str, str]):
            self._url, self.headers = url, headers
            context = ssl.create_default_context(cadata=authority)
            # Some clusters have certificates that lack what RFC 5280 asks for.
            context.verify_flags &= ~ssl.VERIFY_X509_STRICT
            https = urllib.request.HTTPSHandler(context=context)
            self._opener = urllib.request.build_opener(https, Stay)
    
        def ask(self, method: str, path: str, body: Any = None, kind: str = "application/json") -> Any:
            """Return the reply if it is JSON.  Raises Refused, and OSError when there is none."""
            headers = {"Content-Type": kind, **self.headers}
            data = None if body is None else json.dumps(body).encode()
            request = urllib.request.Request(self._url + path, data, headers, method=method)
            try:
                with self._opener.open(request, timeout=30) as reply:
                    if cookie := reply.headers["Set-Cookie"]:
                        self.headers["Cookie"] = cookie.partition(";")[0]
                    is_json = reply.headers.get_content_subtype() == "json"
                    return json.loads(reply.read(REPLY_MAX)) if is_json else None
            except urllib.error.HTTPError as error:
                raise Refused(error.code, error.read(2000).decode(errors="replace")) from None
    
    
    class Secrets:
        """The Secrets of this namespace."""
    
        def __init__(self, server: Server, namespace: str):
            self._server, self._path = server, f"/api/v1/namespaces/{namespace}/secrets"
    
        def find(self, name: str) -> dict[str, Any] | None:
            """Return the Secret called *name*, None when there is none."""
            try:
                found: dict[str, Any] = self._server.ask("GET", f"{self._path}/{name}")
                return found
            except Refused as error:
                if error.status == 404:
                    return None
                raise
    
        def make(self, name: str, values: dict[str, str], kind: str = "Opaque") -> dict[str, Any]:
            """Make a Secret; one that exists stays, and is returned."""
            found = self.find(name)
            if found is None:
                metadata = {"name": name, "labels": {"app.kubernetes.io/name": "dns-node"}}
                body = {"metadata": metadata, "type": kind, "stringData": values}
                found = self._server.ask("POST", self._path, body)
                print(f"made the Secret {name}")
            return found
    
        def note(self, name: str, text: str) -> None:
            """Remember *text* with the Secret called *name*."""
            change = {"metadata": {"annotations": {LABEL: text}}}
            path = f"{self._path}/{name}"
            self._server.ask("PATCH", path, change, "application/merge-patch+json")
    
    
    def make_certificate(names: list[str]) -> dict[str, str]:
        """Return a key, and a certificate for *names* that it has signed itself, as a TLS Secret."""
        key = ec.generate_private_key(ec.SECP256R1())
        name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, names[0][:64])])
        now = datetime.datetime.now(datetime.UTC)
        identifier = x509.SubjectKeyIdentifier.from_public_key(key.public_key())
        certificate = (
            x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number())
            .not_valid_before(now - datetime.timedelta(days=1))
            .not_valid_after(now + datetime.timedelta(days=365 * YEARS))
            .add_extension(x509.SubjectAlternativeName([x509.DNSName(each) for each in names]), False)
            .add_extension(x509.BasicConstraints(ca=True, path_length=0), True)
            .add_extension(identifier, False)
            .sign(key, hashes.SHA256())
        )
        pkcs8, plain = serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        return {
            "tls.crt": certificate.public_bytes(serialization.Encoding.PEM).decode(),
            "tls.key": key.private_bytes(serialization.Encoding.PEM, pkcs8, plain).decode(),
        }
    
    
    def value_of(secret: dict[str, Any], key: str) -> str:
        """Return what a Secret has for *key*."""
        return base64.b64decode(secret["data"][key]).decode()
    
    
    def log_in(node: Server, password: str) -> None:
        """Begin a session at *node*.  Raises OSError or Refused while it takes no changes."""
        node.ask("GET", "/health/write")
        me = node.ask("POST", "/v1/session", {"name": "admin", "password": password})
        node.headers["X-Session-Key"] = me["key"]
    
    
    def wait_and_log_in(node: Server, password: str) -> None:
        """Begin a session at *node* once it takes changes; exits when that takes too long."""
        end = time.monotonic() + TIMEOUT_S
        while True:
            try:
                return log_in(node, password)
            except (OSError, Refused) as error:
                if time.monotonic() > end:
                    sys.exit(f"the cluster does not answer: {error}")
                time.sleep(1)
    
    
    def change_settings(node: Server, wanted: dict[str, Any], before: dict[str, Any]) -> None:
        """Set what is *wanted* and was not so *before*; what is no longer wanted gets its default."""
        gone = dict.fromkeys(before.keys() - wanted.keys())
        changed = {name: value for name, value in wanted.items() if before.get(name) != value}
        if changes := [
            {"do": "set-setting", "name": name, "value": value}
            for name, value in sorted({**gone, **changed}.items())
        ]:
            node.ask("POST", "/v1/changes", {"changes": changes, "note": "settings of the chart"})
            print(f"set {', '.join(each['name'] for each in changes)}")
    
    
    def make_join_tokens(node: Server, name: str) -> dict[str, str]:
        """Return what voters and workers need in order to join (`DNS_NODE_JOIN`)."""
        found = {}
        for who, role in (("voter", ""), ("worker", "edge")):
            made = node.ask("POST", "/v1/join-tokens", {"reusable": True, "role": role})
            found[who] = f"{name}-peers:4321/{made['token']}"
        return found
    
    
    def main() -> None:
        """Make what is missing."""
        with open(f"{ACCOUNT}/namespace") as file:
            namespace = file.read().strip()
        with open(f"{ACCOUNT}/token") as file:
            token = file.read().strip()
        with open(f"{ACCOUNT}/ca.crt") as file:
            authority = file.read()
        host, port = os.environ["KUBERNETES_SERVICE_HOST"], os.environ["KUBERNETES_SERVICE_PORT"]
        url = f"https://{f'[{host}]' if ':' in host else host}:{port}"
        kept = Secrets(Server(url, authority, {"Authorization": f"Bearer {token}"}), namespace)
    
        name = os.environ["NAME"]
        service = f"{name}-http"
        names = [service, f"{service}.{namespace}", f"{service}.{namespace}.svc", "localhost"]
        password, secret = secrets.token_urlsafe(24), secrets.token_hex(32)
        founding = kept.make(f"{name}-founding", {"secret": secret, "password": password})
        https = kept.make(f"{name}-https", make_certificate(names), "kubernetes.io/tls")
    
        node = Server(os.environ.get("URL") or f"https://{service}", value_of(https, "tls.crt"), {})
        wait_and_log_in(node, value_of(founding, "password"))
        wanted = json.loads(os.environ["SETTINGS"])
        notes = founding["metadata"].get("annotations", {})
        change_settings(node, wanted, json.loads(notes.get(LABEL, "{}")))
        kept.note(f"{name}-founding", json.dumps(wanted))
        if kept.find(f"{name}-join") is None:
            kept.make(f"{name}-join", make_join_tokens(node, name))
    
    
    if __name__ == "__main__":
        main()
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: cluster-name-setup
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [cluster-name-founding, cluster-name-https, cluster-name-join]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: cluster-name-setup
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
subjects: [{kind: ServiceAccount, name: cluster-name-setup, namespace: cluster-namespace}]
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: cluster-name-setup}
---
apiVersion: v1
kind: Service
metadata:
  name: cluster-name
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
  ports:
    - {name: dns-udp, port: 53, targetPort: dns-udp, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP}
---
# The web page and the HTTP interface.
apiVersion: v1
kind: Service
metadata:
  name: cluster-name-http
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
    app.kubernetes.io/component: http
spec:
  selector:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
    app.kubernetes.io/component: voter
  ports:
    - {name: https, port: 443, targetPort: http}
---
# The names under which voters reach each other, from the first moment on.
apiVersion: v1
kind: Service
metadata:
  name: cluster-name-peers
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
    app.kubernetes.io/component: voter
  ports:
    - {name: raft, port: 4321, targetPort: raft}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cluster-name-workers
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
spec:
  strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 25%}}
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: dns-node
      app.kubernetes.io/instance: cluster-name
      app.kubernetes.io/component: worker
  template:
    metadata:
      labels:
        app.kubernetes.io/name: dns-node
        app.kubernetes.io/instance: cluster-name
        app.kubernetes.io/component: worker
    spec:
      # The variables that Kubernetes makes for Services look like those of dns-node.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: dns-node
              app.kubernetes.io/instance: cluster-name
              app.kubernetes.io/component: worker
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      containers:
        - name: dns-node
          image: dns-node:1.0.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          env:
            - {name: DNS_NODE_ID, value: ""}
            - {name: DNS_NODE_CONFIG, value: ""}
            - {name: DNS_NODE_JOIN_FILE, value: /run/dns-node/join/worker}
            - {name: DNS_NODE_LEAVE_ON_STOP, value: "true"}
            - {name: DNS_NODE_QUERY_LOC, value: "0.0.0.0:5353,[::]:5353"}
            - {name: DNS_NODE_HTTP_LOC, value: "0.0.0.0:8080,[::]:8080"}
            - {name: DNS_NODE_METRICS_LOC, value: "0.0.0.0:9153,[::]:9153"}
            - {name: DNS_NODE_HTTP_CERTIFICATE, value: /run/dns-node/https/tls.crt}
            - {name: DNS_NODE_HTTP_KEY, value: /run/dns-node/https/tls.key}
            - {name: DNS_NODE_WORKERS, value: "1"}
          ports:
            - {name: dns-udp, containerPort: 5353, protocol: UDP}
            - {name: dns-tcp, containerPort: 5353}
            - {name: http, containerPort: 8080}
            - {name: metrics, containerPort: 9153}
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
          lifecycle: {preStop: {exec: {command: [sleep, "30"]}}}
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - {name: data, mountPath: /var/lib/dns-node}
            - {name: tmp, mountPath: /tmp}
            - {name: https, mountPath: /run/dns-node/https}
            - {name: join, mountPath: /run/dns-node/join}
      volumes:
        - {name: data, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        - {name: https, secret: {secretName: cluster-name-https, defaultMode: 0440}}
        - name: join
          secret: {secretName: cluster-name-join, defaultMode: 0440, items: [{key: worker, path: worker}]}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: cluster-name-workers
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: cluster-name-workers}
  minReplicas: 2
  maxReplicas: 10
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: 70}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cluster-name
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
spec:
  serviceName: cluster-name-peers
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: dns-node
      app.kubernetes.io/instance: cluster-name
      app.kubernetes.io/component: voter
  template:
    metadata:
      labels:
        app.kubernetes.io/name: dns-node
        app.kubernetes.io/instance: cluster-name
        app.kubernetes.io/component: voter
      annotations:
        checksum/configuration: b946284cf766f63a
    spec:
      # The variables that Kubernetes makes for Services look like those of dns-node.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: dns-node
              app.kubernetes.io/instance: cluster-name
              app.kubernetes.io/component: voter
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      containers:
        - name: dns-node
          image: dns-node:1.0.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # A new cluster is founded with a secret that all voters have.  A voter with an empty volume
          # joins the cluster that there is.
          command:
            - sh
            - -euc
            - |
              export DNS_NODE_ID=${HOSTNAME##*-}
              if [ ! -e "node-$DNS_NODE_ID" ] && [ -s /run/dns-node/join/voter ]; then
                export DNS_NODE_JOIN_FILE=/run/dns-node/join/voter
              elif [ ! -e "node-$DNS_NODE_ID" ]; then
                umask 077
                cat /run/dns-node/founding/secret >founding-secret
              fi
              exec dns-node
          env:
            - {name: DNS_NODE_CONFIG, value: /etc/dns-node/dns-config.json}
            - {name: DNS_NODE_ADMIN_PASSWORD_FILE, value: /run/dns-node/founding/password}
            - {name: DNS_NODE_WORKERS, value: "1"}
          ports:
            - {name: dns-udp, containerPort: 5353, protocol: UDP}
            - {name: dns-tcp, containerPort: 5353}
            - {name: http, containerPort: 8080}
            - {name: metrics, containerPort: 9153}
            - {name: raft, containerPort: 4321}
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
          lifecycle: {preStop: {exec: {command: [sleep, "30"]}}}
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - {name: data, mountPath: /var/lib/dns-node}
            - {name: tmp, mountPath: /tmp}
            - {name: configuration, mountPath: /etc/dns-node}
            - {name: founding, mountPath: /run/dns-node/founding}
            - {name: https, mountPath: /run/dns-node/https}
            - {name: join, mountPath: /run/dns-node/join}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: configuration, configMap: {name: cluster-name}}
        - {name: founding, secret: {secretName: cluster-name-founding, defaultMode: 0440}}
        - {name: https, secret: {secretName: cluster-name-https, defaultMode: 0440}}
        - name: join
          secret: {secretName: cluster-name-join, optional: true, defaultMode: 0440, items: [{key: voter, path: voter}]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
---
# Makes the secrets of a new cluster, once: no manifest contains any.  A change of the settings makes
# another Job.
apiVersion: batch/v1
kind: Job
metadata:
  name: cluster-name-setup-a5e08d3b
  namespace: cluster-namespace
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: cluster-name
spec:
  backoffLimit: 20
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels: {app.kubernetes.io/name: dns-node-setup}
    spec:
      # The variables that Kubernetes makes for Services look like those of dns-node.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      restartPolicy: OnFailure
      serviceAccountName: cluster-name-setup
      containers:
        - name: setup
          image: dns-node:1.0.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          command: [/opt/dns-node/bin/python, /setup/cluster_secrets.py]
          env:
            - {name: NAME, value: cluster-name}
            - {name: SETTINGS, value: '{"access.recursion":["127.0.0.0/8","::1","10.0.0.0/8","100.64.0.0/10","172.16.0.0/12","192.168.0.0/16","fc00::/7"]}'}
          volumeMounts:
            - {name: setup, mountPath: /setup}
      volumes:
        - {name: setup, configMap: {name: cluster-name-setup}}
