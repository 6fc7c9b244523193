# One server:  kubectl apply -f deploy/kubernetes/single.yaml
# From the chart in deploy/helm, by scripts/render-manifests.
# Build the image first, and put in its name: see docs/guides/kubernetes.md.
apiVersion: v1
kind: Namespace
metadata: {name: dns-node}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: dns-node
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: dns-node
      app.kubernetes.io/instance: dns-node
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: dns-udp, protocol: UDP}, {port: dns-tcp}, {port: metrics}]
    - ports: [{port: http}]
    - ports: [{port: raft}]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: dns-node
              app.kubernetes.io/instance: dns-node
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dns-node
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: dns-node
      app.kubernetes.io/instance: dns-node
      app.kubernetes.io/component: voter
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: dns-node-setup
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: dns-node
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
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
          "raft_loc": "dns-node-0.dns-node-peers:4321"
        }
      }
    }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: dns-node-setup
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
data:
  cluster_secrets.py: |
    """Make the secrets of a cluster in Kubernetes, and apply its settings.
    
    This runs as a Job in the image of dns-node.  First it makes two Secrets, for which the voters wait:
    NAME-founding with the founding secret, the administrator's first password and the token for
    automation, and NAME-https with a certificate.  When the voters have formed the cluster, it sets the
    SETTINGS and makes NAME-join with the join tokens, for which the workers wait.
    
    Secrets and volumes can outlive each other, so NAME-founding notes which cluster was set up.  Every
    step can be repeated, also by two Jobs at the same time.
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
    from http.client import HTTPException
    from typing import Any
    
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec
    
    ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
    TIMEOUT_S = 600
    YEARS = 30
    SETTINGS_NOTE, CLUSTER_NOTE = "dns-node/settings", "dns-node/cluster"
    RECURSION = "access.recursion"
    AUTOMATION = "dns-node-automation"
    EXIT_REFUSED = 78
    SCHEMA_S = 15
    """How long after the upgrade of its last node a cluster may still refuse new settings."""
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
                    is_json = reply.headers.get_content_subtype() == "json"
                    return json.loads(reply.read(REPLY_MAX)) if is_json else None
            except urllib.error.HTTPError as error:
                raise Refused(error.code, error.read(2000).decode(errors="replace")) from None
    
    
    class Secrets:
        """The Secrets of this namespace."""
    
        def __init__(self, server: Server, namespace: str):
            self.namespace = namespace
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
            """Return the Secret *name*, after giving it those *values* whose keys it lacks."""
            found = self.find(name)
            if found is None:
                metadata = {"name": name, "labels": {"app.kubernetes.io/name": "dns-node"}}
                body = {"metadata": metadata, "type": kind, "stringData": values}
                found = self._server.ask("POST", self._path, body)
                print(f"made the Secret {name}")
            elif missing := values.keys() - found.get("data", {}).keys():
                found = self.patch(name, stringData={key: values[key] for key in missing})
            return found
    
        def patch(self, name: str, **fields: Any) -> Any:
            """Merge *fields* into the Secret *name*, and return it."""
            path = f"{self._path}/{name}"
            return self._server.ask("PATCH", path, fields, "application/merge-patch+json")
    
    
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
    
    
    def remaining_clients(node: Server, withdrawn: Any) -> list[str] | None:
        """Return the value of `access.recursion` without the *withdrawn* networks that a Job has set.
        Networks that people have added stay, and so does a list that they have narrowed."""
        found = node.ask("GET", "/v1/settings")["settings"]
        (setting,) = (each for each in found if each["name"] == RECURSION)
        present, default = setting["value"], setting["default"]
        if not isinstance(withdrawn, list) or present == withdrawn:
            return None
        others = set(withdrawn) - set(default)
        return [each for each in present if each not in others] if others <= set(present) else present
    
    
    def change_settings(node: Server, wanted: dict[str, Any], before: dict[str, Any]) -> None:
        """Set what is *wanted* and was not so *before*; what is no longer wanted gets its default."""
        gone = dict.fromkeys(before.keys() - wanted.keys())
        changed = {name: value for name, value in wanted.items() if before.get(name) != value}
        if RECURSION in gone:
            changed[RECURSION] = remaining_clients(node, before[RECURSION])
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
    
    
    def read_applied(node: Server, notes: dict[str, str], cluster: str) -> dict[str, Any]:
        """Return the settings that an earlier Job, which left *notes*, has applied to *cluster*."""
        applied: dict[str, Any] = json.loads(notes.get(SETTINGS_NOTE, "{}"))
        if notes.get(CLUSTER_NOTE) == cluster:
            return applied
        if notes.get(CLUSTER_NOTE):
            return {}
        # Release 1.0 noted no cluster.  A new cluster is one that has none of these settings.
        found = node.ask("GET", "/v1/settings")["settings"]
        is_same = any(each["name"] in applied and each["value"] != each["default"] for each in found)
        return applied if is_same else {}
    
    
    def is_upgrading(members: list[dict[str, Any]]) -> bool:
        """Return whether a member reports another release than the one in this image."""
        from dns_node import __version__  # The operator imports this file, and has no dns_node.
    
        present = (each for each in members if each["connected"] or each["role"] != "edge")
        return any(each.get("version") not in (None, __version__) for each in present)
    
    
    class Setup:
        """Sets up the cluster *name*, which answers at *url*, with the *wanted* settings."""
    
        def __init__(self, kept: Secrets, name: str, url: str, wanted: dict[str, Any]):
            self._kept, self._name, self._url, self._wanted = kept, name, url, wanted
            self._upgrading_until_s = 0.0
    
        def run(self) -> None:
            """Try until all is done; exits when that takes too long, or a setting is refused."""
            end_s, said = time.monotonic() + TIMEOUT_S, ""
            while time.monotonic() < end_s:
                try:
                    return self._attempt()
                except (OSError, HTTPException, Refused) as error:
                    if str(error) != said:
                        said = str(error)
                        print(f"trying again: {said}")
                    time.sleep(1)
            sys.exit(f"the cluster was not set up: {said}")
    
        def _attempt(self) -> None:
            founding, authority = self._make_secrets()
            token = value_of(founding, "token")
            node = Server(self._url, authority, {"Authorization": f"Bearer {token}"})
            found = node.ask("GET", "/v1/members")
            notes = founding["metadata"].get("annotations", {})
            cluster = found["cluster"]
            self._apply_settings(node, read_applied(node, notes, cluster), found["members"])
            join = f"{self._name}-join"
            if self._kept.find(join) is None:
                self._kept.make(join, make_join_tokens(node, self._name))
            elif cluster != notes.get(CLUSTER_NOTE):
                self._kept.patch(join, stringData=make_join_tokens(node, self._name))
            notes = {SETTINGS_NOTE: json.dumps(self._wanted), CLUSTER_NOTE: cluster}
            self._kept.patch(f"{self._name}-founding", metadata={"annotations": notes})
    
        def _make_secrets(self) -> tuple[dict[str, Any], str]:
            """Make what the voters need; return NAME-founding and their certificate."""
            service, namespace = f"{self._name}-http", self._kept.namespace
            names = [service, f"{service}.{namespace}", f"{service}.{namespace}.svc", "localhost"]
            values = {
                "secret": secrets.token_hex(32),
                "password": secrets.token_urlsafe(24),
                "token": f"{AUTOMATION}_{secrets.token_hex(24)}",
            }
            founding = self._kept.make(f"{self._name}-founding", values)
            https = self._kept.make(f"{self._name}-https", make_certificate(names), "kubernetes.io/tls")
            return founding, value_of(https, "tls.crt")
    
        def _apply_settings(self, node: Server, before: dict[str, Any], members: list[Any]) -> None:
            try:
                change_settings(node, self._wanted, before)
            except Refused as error:
                if error.status in (401, 429) or error.status >= 500:
                    raise
                if is_upgrading(members):
                    self._upgrading_until_s = time.monotonic() + SCHEMA_S
                if time.monotonic() < self._upgrading_until_s:
                    raise  # The new release may accept what the old one refuses.
                print(f"the settings were not applied: {error}", file=sys.stderr)
                sys.exit(EXIT_REFUSED)
    
    
    def main() -> None:
        """Set up the cluster that the environment describes."""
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
        url = os.environ.get("URL") or f"https://{name}-http"
        Setup(kept, name, url, json.loads(os.environ["SETTINGS"])).run()
    
    
    if __name__ == "__main__":
        main()
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: dns-node-setup
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [dns-node-founding, dns-node-https, dns-node-join]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: dns-node-setup
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
subjects: [{kind: ServiceAccount, name: dns-node-setup, namespace: dns-node}]
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: dns-node-setup}
---
apiVersion: v1
kind: Service
metadata:
  name: dns-node
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
  ports:
    - {name: dns-udp, port: 53, targetPort: dns-udp, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP}
---
# The web page and the HTTP interface.
apiVersion: v1
kind: Service
metadata:
  name: dns-node-http
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
    app.kubernetes.io/component: http
spec:
  selector:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
    app.kubernetes.io/component: voter
  ports:
    - {name: https, port: 443, targetPort: http}
---
# The names under which voters reach each other, from the first moment on.
apiVersion: v1
kind: Service
metadata:
  name: dns-node-peers
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
    app.kubernetes.io/component: voter
  ports:
    - {name: raft, port: 4321, targetPort: raft}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dns-node
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
spec:
  serviceName: dns-node-peers
  replicas: 1
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: dns-node
      app.kubernetes.io/instance: dns-node
      app.kubernetes.io/component: voter
  template:
    metadata:
      labels:
        app.kubernetes.io/name: dns-node
        app.kubernetes.io/instance: dns-node
        app.kubernetes.io/component: voter
      annotations:
        checksum/configuration: "9f82b06d5a83aac5"
    spec:
      # The variables that Kubernetes makes for Services look like those of dns-node.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: dns-node
              app.kubernetes.io/instance: dns-node
              app.kubernetes.io/component: voter
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      containers:
        - name: dns-node
          image: dns-node:2.0.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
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
        - {name: configuration, configMap: {name: dns-node}}
        - {name: founding, secret: {secretName: dns-node-founding, defaultMode: 0440}}
        - {name: https, secret: {secretName: dns-node-https, defaultMode: 0440}}
        - name: join
          secret: {secretName: dns-node-join, optional: true, defaultMode: 0440, items: [{key: voter, path: voter}]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
---
# Makes the secrets of the cluster, which no manifest contains, and applies the settings.  A Job
# can't be changed, so each change makes one with another name.
apiVersion: batch/v1
kind: Job
metadata:
  name: dns-node-setup-090c9149
  namespace: dns-node
  labels:
    app.kubernetes.io/name: dns-node
    app.kubernetes.io/instance: dns-node
spec:
  backoffLimit: 20
  ttlSecondsAfterFinished: 600
  # A setting that was refused would be refused again.
  podFailurePolicy:
    rules: [{action: FailJob, onExitCodes: {operator: In, values: [78]}}]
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
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      restartPolicy: Never
      serviceAccountName: dns-node-setup
      containers:
        - name: setup
          image: dns-node:2.0.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {cpu: 500m, memory: 256Mi}}
          command: [/opt/dns-node/bin/python, -u, /setup/cluster_secrets.py]
          env:
            - {name: NAME, value: dns-node}
            - {name: SETTINGS, value: '{}'}
          volumeMounts:
            - {name: setup, mountPath: /setup}
      volumes:
        - {name: setup, configMap: {name: dns-node-setup}}
