"""The certificate that the cluster gets and renews by itself, with ACME (RFC 8555)."""
