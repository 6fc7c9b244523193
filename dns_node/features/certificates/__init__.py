"""The certificate that the cluster gets and renews by itself, with ACME (RFC 8555).

The leader orders the certificate (`renewal.py`). One sealed secret holds the certificate, the
unfinished order, the back-off and the list of challenge records. This secret changes in the same
transaction as the challenge records, so a new leader can continue where the old one stopped.

Each node writes the certificate to `acme.pem`, which its listeners read like any other
certificate file.
"""
