"""Dynamic updates with Kerberos (GSS-TSIG, RFC 3645)."""
