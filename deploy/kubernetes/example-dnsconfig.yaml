# Settings of the cluster from `kubectl apply -k deploy/kubernetes/`.  The operator reads them, see
# docs/guides/kubernetes.md; without it, this has no effect.
apiVersion: dns.piwi3910.io/v1alpha1
kind: DNSConfig
metadata: {name: dns-server-config, namespace: dns-node}
spec:
  server:
    listenAddress: "0.0.0.0:53"
  cache:
    prefetch: {enabled: true, thresholdHits: 2}
  resolver:
    mode: parallel
    upstreams: ["9.9.9.9:53", "1.1.1.1:53"]
