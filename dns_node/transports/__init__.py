"""The listeners through which queries reach a worker (UDP, TCP, TLS, HTTPS and QUIC), with the
PROXY protocol and the interface to the native core."""
