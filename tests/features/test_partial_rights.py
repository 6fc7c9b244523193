"""Rights that actions check inside, beyond the declared right that `test_rights.py` covers.

Each case takes one right from an administrator. The request must then be refused, or its reply must
lack one detail.
"""

from contextlib import closing

import pytest

from tests.features.request_lines import POWERDNS, LineNode, send
from tests.features.test_preconditions import (
    COMMENT,
    DELEGATE,
    EDIT_IN_VIEW,
    GRANT,
    KEY,
    SECONDARY,
    SIGN,
    WWW,
    ZONE,
    metadata,
    only_if,
)
from tests.interfaces.programs import Program

COPY = f"{POWERDNS}/zones/copy.test."
DELEGATION = "/v1/zones/lab.a.test/delegation"
KEYS = f"{POWERDNS}/tsigkeys"

REFUSED = [
    ("settings", only_if("setting", name="default_ttl_s", value=1)),
    ("read, update on a.test", only_if("records", **WWW, records=[])),
    ("read, update on a.test", only_if("serial", zone="a.test", serial=1)),
    ("resolver", "GET /v1/queries?stored=true"),
    ("read on a.test", f"PUT {DELEGATION} {{}}"),
    ("update on a.test types DS", f"PUT {DELEGATION} {{}}"),
    ("update on a.test types NS", f"PUT {DELEGATION} {{}}"),
    ("update names other.a.test", "DELETE /v1/views/lan/records?zone=a.test"),
    ("update types AAAA", "DELETE /v1/pools/none.a.test"),
    ("read on b.test", f"GET {POWERDNS}/statistics"),
    ("read on b.test", f"GET {POWERDNS}/networks"),
    ("settings", f"PUT {POWERDNS}/networks/10.0.0.0/8 {{}}"),
    ("accounts", f"GET {KEYS}/ns2."),
    ("accounts", f'POST {KEYS} {{"name": "ns2", "algorithm": "hmac-sha256"}}'),
    ("accounts", f'PUT {COPY} {{"slave_tsig_key_ids": ["ns2."]}}'),
    ("create", f'POST {POWERDNS}/zones {{"name": "a.test.", "kind": "Native"}}'),
    ("create on b.test", f'PUT {COPY} {{"kind": "Consumer"}}'),
    ("apex", f'PUT {COPY} {{"masters": ["192.0.2.8"]}}'),
    ("update", f'PUT {COPY} {{"masters": ["192.0.2.8"]}}'),
    ("apex", f"PUT {COPY}/axfr-retrieve"),
    ("update", f"PUT {COPY}/axfr-retrieve"),
    ("drop", f"PUT {ZONE} {{{SECONDARY}}}"),
    ("apex", f"DELETE {ZONE}/cryptokeys/999999"),
    ("apex", f'PUT {ZONE} {{"dnssec": false}}'),
    ("read on a.test", metadata("X-NOTE", "new")),
    ("update, apex on a.test", metadata("X-NOTE", "remark")),
    ("read on b.test", metadata("ALLOW-AXFR-FROM", "192.0.2.8")),
    ("accounts", metadata("ALLOW-AXFR-FROM", "192.0.2.8")),
    ("transfer", metadata("ALLOW-AXFR-FROM", "192.0.2.8")),
    ("update", metadata("ALLOW-DNSUPDATE-FROM", "192.0.2.8")),
]

HIDDEN = [
    ("read on a.test", f"GET {DELEGATION}", '"a.test."'),
    ("read on b.test", "GET /v1/zones/a.test", "192.0.2.99"),
    ("read on b.test", "GET /v1/views", "10.0.0.0/8"),
    ("read on a.test", "GET /v1/views", "a.test"),
    ("read on private.test", "GET /v1/views", "private.test"),
    ("read on a.test, private.test", "GET /v1/views", "lan"),
    ("read on b.test", "GET /v1/session", '"reads_all":true'),
    ("read, create on a.test", 'POST /v1/read/zone {"name": "a.test"}', '"exists":true'),
    ("accounts", f"GET {KEYS}", "ns2"),
    ("read, update on private.test", f"GET {POWERDNS}/zones", "private.test"),
    ("read on a.test", f"GET {POWERDNS}/search-data?q=*", "10.0.0.1"),
    ("read on a.test", f"GET {ZONE}", "kept"),
    ("read, update names www.a.test", f"GET {ZONE}", "10.0.0.1"),
    ("read on a.test", f"GET {ZONE}/metadata", "remark"),
    ("read on b.test", f"GET {ZONE}/metadata", "ns2"),
    ("read on b.test", f"GET {ZONE}/metadata", "192.0.2.99"),
    ("read on copy.test", f"GET {COPY}", "192.0.2.9"),
]

pytestmark = pytest.mark.usefixtures("no_threads")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("rights")
    with pytest.MonkeyPatch.context() as patch, closing(LineNode(folder, patch)) as made:
        made.run(COMMENT, EDIT_IN_VIEW, DELEGATE, KEY, GRANT, SIGN, metadata("X-NOTE", "remark"))
        made.run("ADD: private.test TXT x", "VIEW set lan zones add private.test")
        made.run(f'POST {POWERDNS}/zones {{"name": "copy.test.", {SECONDARY}}}')
        yield made


@pytest.mark.parametrize(("denied", "line"), REFUSED)
def test_a_request_is_refused_without_the_right(node, denied, line):
    program = Program(node, f"deny {denied}", "allow all")
    before = len(node.replica.commands)
    assert send(program, line).status == 403
    assert len(node.replica.commands) == before


@pytest.mark.parametrize(("denied", "line", "detail"), HIDDEN)
def test_a_reply_lacks_a_detail_without_the_right(node, denied, line, detail):
    assert detail in send(node.boss, line).octets.decode()
    reply = send(Program(node, f"deny {denied}", "allow all"), line)
    assert reply.status == 200 and detail not in reply.octets.decode()
