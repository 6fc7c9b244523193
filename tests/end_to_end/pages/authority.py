"""A certificate authority for the machine of the manual's reader: Pebble, which Let's Encrypt makes
for tests.  It looks for the proofs at the node."""

from tests.end_to_end.pages.reader import Reader

URL = "https://127.0.0.1:14000/dir"
BEGIN = f"""
openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.crt -days 9 -subj /CN=test \
    -addext subjectAltName=IP:127.0.0.1
cat >pebble.json <<'END'
{{"pebble": {{"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000",
  "certificate": "ca.crt", "privateKey": "ca.key", "httpPort": 5002, "tlsPort": 5001}}}}
END
# Pebble refuses some good nonces on purpose, and two in a row are too many for certbot.
export PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0
pebble -config pebble.json -dnsserver 192.0.2.1:53 >pebble.log 2>&1 &
soon curl -sk {URL}
mkdir -p /etc/letsencrypt
cat >/etc/letsencrypt/cli.ini <<'END'
server = {URL}
no-verify-ssl = true
non-interactive = true
agree-tos = true
register-unsafely-without-email = true
END
alias lego='lego --server {URL} --accept-tos'
alias acme.sh='acme.sh --server {URL} --ca-bundle $PWD/ca.crt'
export LEGO_CA_CERTIFICATES=$PWD/ca.crt
"""
"""The programs ask this one authority, and no other."""


def start_authority(reader: Reader) -> None:
    """Start it, and tell certbot, lego and acme.sh of it."""
    reader.do(BEGIN)
