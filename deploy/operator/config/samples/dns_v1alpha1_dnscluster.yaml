apiVersion: dns.dns-go.io/v1alpha1
kind: DNSCluster
metadata: {name: example}
spec:
  image: registry.example.com/dns-node:build-1 # replace it with your image
  controlPlane: {replicas: 3}
  workers: {replicas: 2}
  zones:
    - name: example.com
      type: primary
      records:
        - {name: www, type: A, value: 192.0.2.1}
        - {name: "@", type: MX, priority: 10, value: mail.example.net.}
