apiVersion: v2
name: dns-node
description: A DNS cluster in which every node takes changes, and a caching, validating resolver
type: application
version: 2.0.0
appVersion: "2.0.0"
kubeVersion: ">=1.26.0-0"
keywords: [dns, nameserver, resolver]
