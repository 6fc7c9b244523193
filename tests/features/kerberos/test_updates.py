"""Negotiations and updates of a dnspython client, with tickets from a real KDC."""

import asyncio
import json
import subprocess
import sys
import time
import uuid

import dns.flags
import dns.message
import dns.name
import dns.opcode
import dns.rcode
import dns.rdataclass
import dns.rrset
import dns.tsig
import dns.update
import pytest
from dns.rdtypes.ANY.TKEY import TKEY

from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.features.kerberos.negotiation import LIFETIME_S_MAX, Negotiator
from dns_node.features.kerberos.service import SUBJECT, KerberosService
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.expired_zones import ExpiredZones
from dns_node.features.transfers.processes.messages import RelayedRequest
from dns_node.features.transfers.processes.responder import Responder
from dns_node.wire.codes import BADKEY
from dns_node.wire.tkey import BADALG, BADMODE, BADNAME
from tests.end_to_end.ports import free_ports
from tests.end_to_end.realm import PROGRAMS, REALM, Realm
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client as HttpClient
from tests.needs import need
from tests.system_clock import YEAR_S, set_clock_error
from tests.transfers.processes.exchange_process import ExchangeProcess
from tests.worlds import WORLD

SPNEGO, KERBEROS = "1.3.6.1.5.5.2", "1.2.840.113554.1.2.2"
HOST, COMPUTER, USER = "host/pc1.ad.example", "PC2$", "alice"
CUT, LONG = "ACCOUNTING-DESK$", "accounting-desk-12"
MACHINES = f"allow update on ad.example names self types A principals host/*@{REALM}, *$@{REALM}"


@pytest.fixture(scope="module")
def realm(tmp_path_factory):
    need(*PROGRAMS)
    with (
        Realm(tmp_path_factory.mktemp("realm"), free_ports(1)[0]) as made,
        pytest.MonkeyPatch.context() as patch,
    ):
        patch.setenv("KRB5_CONFIG", str(made.configuration))
        made.keytab("dns.keytab", "DNS/ns1.ad.example")
        made.caches = {each: made.log_in(each) for each in (HOST, COMPUTER, USER, CUT)}
        yield made


class Server:
    """The responder of a node with the zone ad.example. *meanwhile* has console lines that take
    effect after the responder has passed an update on."""

    def __init__(self, folder, keytab):
        self.node, self.meanwhile = FakeNode(folder, kerberos={"keytab": str(keytab)}), []
        self.service = self.node.features.get(KerberosService)
        self.negotiator = Negotiator(folder)
        self.negotiator.use_keytab(self.service.keytab)
        files = ExpiredZones(folder), CurrentViews(folder)
        self.responder = Responder(
            self.node.store, None, None, *files, self.negotiator, clock=WORLD.clock
        )
        self.exchange = ExchangeProcess(self.node, folder, self.negotiator)
        self.exchange.meanwhile = lambda: [self.do(line) for line in self.meanwhile]
        self.do("ADD: ad.example TXT here", f"ACCOUNT machines {MACHINES}")

    def do(self, *lines):
        """Run console *lines*; return the text of the last reply."""
        for line in lines:
            reply = ask(session_at(self.node), line)
            assert reply.exit_status == 0, reply
        return "\n".join(reply.lines)

    def send(self, octets, transport="tcp", **more):
        """Return the octets of the reply."""
        request = RelayedRequest("192.0.2.1", 5353, transport, octets, **more)
        if dns.opcode.is_update(octets[2] << 8):
            return self.exchange.answer(request)[0]

        async def answer():
            return [reply async for reply in self.responder.answer(request)]

        [reply] = asyncio.run(answer())
        return reply

    def alarm(self):
        """Return the text of the alarm about Kerberos."""
        self.service.take(self.negotiator.state(int(time.time())))
        return self.service.problems()[SUBJECT]


@pytest.fixture
def server(realm, tmp_path):
    made = Server(tmp_path, realm.folder / "dns.keytab")
    yield made
    made.node.close()


class Client:
    """A principal with one context. It verifies the signature of every reply."""

    def __init__(
        self, realm, principal, mechanism=SPNEGO, algorithm="gss-tsig", name="", service="ns1"
    ):
        import gssapi

        target = f"DNS/{service}.ad.example@{REALM}"
        self.context = gssapi.SecurityContext(
            name=gssapi.Name(target, gssapi.NameType.kerberos_principal),
            creds=gssapi.Credentials(usage="initiate", store={"ccache": realm.caches[principal]}),
            mech=gssapi.OID.from_int_seq(mechanism),
        )  # fmt: skip
        self.key = dns.tsig.Key(name or f"{uuid.uuid4()}.sig-ns1", self.context, "gss-tsig")
        self.algorithm = dns.name.from_text(algorithm)
        self.query = self.tkey_query(self.context.step())

    def tkey_query(self, token, mode=3):
        """Return a TKEY query with *token*."""
        query = dns.message.make_query(self.key.name, "TKEY", "ANY")
        record = TKEY("ANY", "TKEY", self.algorithm, 0, 0, mode, 0, token)
        query.additional.append(dns.rrset.from_rdata(self.key.name, 0, record))
        return query

    def negotiate(self, server, transport="tcp"):
        """Establish the context; return the client."""
        keyring = dns.tsig.GSSTSigAdapter({self.key.name: self.key})
        reply = dns.message.from_wire(server.send(self.query.to_wire(), transport), keyring)
        assert (reply.answer[0][0].error, reply.had_tsig, self.context.complete) == (0, True, True)
        return self

    def rcode(self, server, message):
        """Sign and send *message*; return the rcode."""
        message.use_tsig(self.key)
        reply = dns.message.from_wire(server.send(message.to_wire()), self.key, message.mac)
        assert reply.had_tsig
        return dns.rcode.to_text(reply.rcode())

    def add(self, server, name, rrtype="A", data="192.0.2.7"):
        """Add a record; return the rcode."""
        return self.rcode(server, addition(name, rrtype, data))


def addition(name, rrtype="A", data="192.0.2.7"):
    message = dns.update.UpdateMessage("ad.example")
    message.add(name, 60, rrtype, data)
    return message


def tkey_error(server, query):
    return dns.message.from_wire(server.send(query.to_wire()), keyring=False).answer[0][0].error


@pytest.mark.parametrize("transport", ["tcp", "udp"])
@pytest.mark.parametrize("mechanism", [SPNEGO, KERBEROS])
def test_a_machine_changes_its_own_name_and_the_history_names_it(
    realm, server, mechanism, transport
):
    assert (
        Client(realm, HOST, mechanism).negotiate(server, transport).add(server, "pc1") == "NOERROR"
    )
    assert f"{HOST}@{REALM}" in server.do("HISTORY")


def test_an_offer_in_the_form_of_windows_takes_one_round(realm, server):
    def der(tag, *parts):
        size = len(octets := b"".join(parts))
        return bytes([tag, size] if size < 128 else [tag, 0x82, *divmod(size, 256)]) + octets

    # Microsoft's identifier for Kerberos, the standard one, NEGOEX and NTLM.
    offers = "2a864882f712010202 2a864886f712010202 2b06010401823702021e 2b06010401823702020a"
    offered = [der(6, bytes.fromhex(each)) for each in offers.split()]
    client = Client(realm, COMPUTER, KERBEROS)
    ticket = der(0xA2, der(4, client.query.additional[0][0].key))
    start = der(0xA0, der(0x30, der(0xA0, der(0x30, *offered)), ticket))
    query = client.tkey_query(der(0x60, der(6, bytes.fromhex("2b0601050502")), start))
    query.question[0].rdclass = dns.rdataclass.IN
    reply = server.send(query.to_wire())
    token = dns.message.from_wire(reply, keyring=False).answer[0][0].key
    is_complete = der(0xA0, der(0x0A, b"\0"))
    _, _, rest = token.partition(is_complete + der(0xA1, offered[0]))
    client.context.step(rest[rest.index(0x60) :])
    assert dns.message.from_wire(reply, client.key).had_tsig
    assert client.add(server, "pc2") == "NOERROR"


def test_a_principal_changes_nothing_else(realm, server):
    computer, user = (Client(realm, each).negotiate(server) for each in (COMPUTER, USER))
    assert computer.add(server, "PC2") == "NOERROR"
    for name, rrtype, data in [
        ("pc1", "A", "192.0.2.7"),
        ("a.pc2", "A", "192.0.2.7"),
        ("pc2", "TXT", "x"),
    ]:
        assert computer.add(server, name, rrtype, data) == "REFUSED"
    assert user.add(server, "alice") == "REFUSED"
    server.do("ACCOUNT other allow transfer")
    assert computer.rcode(server, dns.message.make_query("ad.example", "AXFR")) == "REFUSED"


def test_deleting_its_name_removes_only_the_types_that_a_machine_may_change(realm, server):
    server.do("ADD: pc1.ad.example A 192.0.2.1", "ADD: pc2.ad.example A 192.0.2.2")
    client = Client(realm, HOST).negotiate(server)

    def delete(name, *types):
        message = dns.update.UpdateMessage("ad.example")
        message.delete(name, *types)
        return client.rcode(server, message)

    assert delete("pc2", "A") == "REFUSED"
    assert (delete("pc2"), delete("@"), delete("pc1")) == ("REFUSED", "REFUSED", "NOERROR")
    server.do("ADD: pc1.ad.example TXT kept")
    assert delete("pc1") == "REFUSED"


def test_deleting_a_record_that_does_not_exist_needs_only_some_right_in_the_zone(realm, server):
    server.do("ADD: pc2.ad.example A 192.0.2.2")
    machine, user = (Client(realm, each).negotiate(server) for each in (HOST, USER))
    history = server.do("HISTORY")
    for absent in [("pc3", "A"), ("pc2", "TXT"), ("pc2", "A", "192.0.2.3")]:
        message = dns.update.UpdateMessage("ad.example")
        message.delete(*absent)
        assert machine.rcode(server, message) == "NOERROR"
        assert user.rcode(server, message) == "REFUSED"
    assert server.do("HISTORY") == history


def test_the_rules_at_the_time_of_the_change_decide(realm, server):
    client = Client(realm, HOST).negotiate(server)
    server.node.replica.access.outage = NotServedError("There is no leader.")
    assert client.add(server, "pc1") == "SERVFAIL"
    server.node.replica.access.outage = None
    server.meanwhile = [f"ACCOUNT machines allow update principals bob@{REALM}"]
    assert client.add(server, "pc1") == "REFUSED"


def test_accounts_add_up_and_a_denial_restricts_only_its_own(realm, server):
    server.do(f"ACCOUNT a deny update types A, MX; allow update principals {COMPUTER}@{REALM}")
    client, both = Client(realm, COMPUTER).negotiate(server), addition("pc2")
    both.add("other", 60, "TXT", "x")
    assert client.rcode(server, both) == "NOERROR"
    assert client.add(server, "other") == client.add(server, "pc2", "MX", "1 a.") == "REFUSED"


def test_the_account_selects_the_view_and_the_name_of_the_key_does_not(realm, server):
    views = [{"name": "office", "keys": ["inside"]}]
    server.do(f"ACCOUNT inside allow update principals {COMPUTER}@{REALM}")
    server.do(f"ACCOUNT outside allow update principals {COMPUTER}@{REALM}")
    server.do(f"SETTINGS views {json.dumps(views)}")
    assert Client(realm, COMPUTER).negotiate(server).add(server, "pc2") == "NOERROR"
    assert Client(realm, HOST, name="inside").negotiate(server).add(server, "pc1") == "NOERROR"
    base = server.do("SHOW zone=ad.example ad.example AXFR")
    assert "pc1" in base and "pc2" not in base
    assert "pc2" in server.do("SHOW view=office pc2.ad.example A")


def test_rights_for_another_view_do_not_count(realm, server):
    server.do(f"ACCOUNT office allow update principals {HOST}@{REALM}")
    server.do('SETTINGS views [{"name": "office", "keys": ["office"]}]')
    assert Client(realm, HOST).negotiate(server).add(server, "www") == "REFUSED"


def test_a_changed_update_is_refused(realm, server):
    client, message = Client(realm, HOST).negotiate(server), addition("pc1")
    message.use_tsig(client.key)
    changed = message.to_wire().replace(bytes([192, 0, 2, 7]), bytes([192, 0, 2, 8]))
    reply = dns.message.from_wire(server.send(changed), keyring=False)
    assert (reply.rcode(), reply.tsig_error) == (dns.rcode.NOTAUTH, dns.rcode.BADSIG)


def test_a_token_is_accepted_once_but_a_lost_reply_is_repeated(realm, server):
    client = Client(realm, HOST)
    server.send(client.query.to_wire())
    client.query.id ^= 1
    client.negotiate(server)
    other = Client(realm, USER)
    assert tkey_error(server, other.tkey_query(client.query.additional[0][0].key)) == BADKEY
    assert tkey_error(server, Client(realm, USER, name=client.key.name).query) == BADNAME
    assert client.add(server, "pc1") == "NOERROR"
    assert not server.alarm()


def test_a_reply_that_is_too_long_for_udp_is_fetched_over_tcp(realm, server):
    client = Client(realm, HOST, name=".".join(["a" * 60] * 4))
    assert dns.message.from_wire(server.send(client.query.to_wire(), "udp")).flags & dns.flags.TC
    assert client.negotiate(server).add(server, "pc1") == "NOERROR"


def test_a_context_ends_when_it_expires_or_its_client_deletes_it(realm, server):
    first, second = (Client(realm, HOST).negotiate(server) for _ in range(2))
    assert second.rcode(server, first.tkey_query(b"", 5)) == "REFUSED"
    assert first.rcode(server, first.tkey_query(b"", 5)) == "NOERROR"
    with pytest.raises(dns.tsig.PeerBadKey):
        first.add(server, "pc1")
    assert second.add(server, "pc1") == "NOERROR"
    assert server.negotiator.state(int(time.time()) + LIFETIME_S_MAX).contexts == 0
    with pytest.raises(dns.tsig.PeerBadKey):
        second.add(server, "pc1")


def test_a_context_does_not_outlive_its_ticket(realm, server):
    ticket_s, skew_s = 600, 300  # Kerberos accepts a ticket for as long as clocks may differ.
    principal = "host/pc3.ad.example"
    keytab = realm.keytab("brief.keytab", principal)
    cache = realm.caches[principal] = f"FILE:{keytab}.cache"
    subprocess.run(["kinit", f"-l{ticket_s}s", "-kt", keytab, "-c", cache, principal], check=True)
    brief, lasting = (Client(realm, each).negotiate(server) for each in (principal, HOST))
    assert brief.add(server, "pc3") == "NOERROR"
    assert server.negotiator.state(int(time.time()) + ticket_s + skew_s + 60).contexts == 1
    with pytest.raises(dns.tsig.PeerBadKey):
        brief.add(server, "pc3")
    assert lasting.add(server, "pc1") == "NOERROR"


def test_the_older_name_of_the_algorithm_works(realm, server):
    assert tkey_error(server, Client(realm, HOST, algorithm="gss.microsoft.com").query) == 0


def test_failed_negotiations_leave_nothing_behind(realm, server):
    client = Client(realm, HOST)
    token = client.query.additional[0][0].key
    # This SPNEGO token only offers Kerberos, and so asks for a second round.
    offer = bytes.fromhex("601b06062b0601050502a011300fa00d300b06092a864886f712010202")
    for bad in (b"", b"nonsense", token[:-9], offer):
        assert tkey_error(server, client.tkey_query(bad)) == BADKEY
    assert tkey_error(server, client.tkey_query(token, mode=2)) == BADMODE
    assert tkey_error(server, Client(realm, HOST, algorithm="hmac-sha256").query) == BADALG
    client.query.additional.clear()
    assert dns.message.from_wire(server.send(client.query.to_wire())).rcode() == dns.rcode.FORMERR
    assert not server.alarm()
    damaged = token[:300].replace(b"ns1.", b"\xff\n1.") + bytes(9) + token[309:]
    assert tkey_error(server, client.tkey_query(damaged)) == BADKEY
    assert not server.negotiator.contexts


@pytest.mark.parametrize("mechanism", [SPNEGO, KERBEROS])
def test_an_outdated_keytab_raises_an_alarm_until_it_is_replaced(realm, tmp_path, mechanism):
    service = uuid.uuid4().hex
    keytab = realm.keytab(f"{service}.keytab", f"DNS/{service}.ad.example")
    current = realm.keytab(f"{service}.new", f"DNS/{service}.ad.example")
    server = Server(tmp_path, keytab)
    assert not server.alarm()
    assert tkey_error(server, Client(realm, HOST, mechanism, service=service).query) == BADKEY
    assert str(keytab) in server.alarm()
    current.replace(keytab)
    Client(realm, HOST, mechanism, service=service).negotiate(server)
    assert not server.alarm()
    server.node.close()


def test_no_alarm_lasts_until_the_date_of_a_clock_that_was_ahead(realm, tmp_path, monkeypatch):
    service = uuid.uuid4().hex
    server = Server(tmp_path, realm.keytab(f"{service}.keytab", f"DNS/{service}.ad.example"))
    realm.keytab(f"{service}.new", f"DNS/{service}.ad.example")
    query = Client(realm, HOST, service=service).query
    set_clock_error(monkeypatch, YEAR_S)
    assert tkey_error(server, query) == BADKEY and server.alarm()
    set_clock_error(monkeypatch, 0)
    assert not server.alarm()
    server.node.close()


@pytest.mark.parametrize("fault", ["missing", "text", "cut short", "of a host", "no library"])
def test_a_node_that_cannot_use_kerberos_says_why(realm, tmp_path, monkeypatch, fault):
    right, keytab = (realm.folder / "dns.keytab").read_bytes(), tmp_path / "dns.keytab"
    of_host = (realm.folder / "host_pc1.ad.example.keytab").read_bytes()
    contents = {"text": b"a", "cut short": right[:40], "of a host": of_host, "no library": right}
    query = Client(realm, HOST).query
    if fault != "missing":
        keytab.write_bytes(contents[fault])
    if fault == "no library":
        monkeypatch.setitem(sys.modules, "gssapi", None)
    server = Server(tmp_path, keytab)
    assert ("gssapi" if fault == "no library" else str(keytab)) in server.alarm()
    assert server.alarm() in server.do("KERBEROS")
    assert tkey_error(server, query) == BADKEY
    server.node.close()


def test_the_keys_and_the_rules_of_a_principal_are_shown(server):
    server.do("ACCOUNT people allow update principals alice@ad.example")
    assert "self is pc2.ad.example" in server.do(f"KERBEROS {COMPUTER}@{REALM}")
    _, found = HttpClient(server.node, "allow accounts").ask("GET", "/v1/kerberos")
    assert found["keys"] == [{"principal": f"DNS/ns1.ad.example@{REALM}", "version": 2}]
    assert [each["account"] for each in found["rules"]] == ["machines", "people"]
    assert (found["problem"], len(found["warnings"])) == (None, 1)


@pytest.mark.parametrize("keys", [[], ["machines"]])
def test_a_long_host_name_belongs_to_the_machine_that_found_it_unused(realm, server, keys):
    views = [{"name": "office", "networks": ["10.0.0.0/8"], "keys": keys}]
    server.do(f"SETTINGS views {json.dumps(views)} force")
    server.do("ADD: accounting-desktop.ad.example A 192.0.2.9")
    server.do(f"ACCOUNT machines deny update names accounting-desks.ad.example; {MACHINES}")
    client = Client(realm, CUT).negotiate(server)
    assert client.add(server, LONG) == "NOERROR"
    moving = dns.update.UpdateMessage("ad.example")
    moving.delete(LONG)
    moving.add(LONG, 60, "A", "192.0.2.8")
    assert client.rcode(server, moving) == "NOERROR"
    assert client.add(server, LONG, data="192.0.2.10") == "NOERROR"
    assert client.add(server, LONG, "TXT", "x") == "REFUSED"
    for name in ("accounting-desktop", "accounting-desks", f"{LONG}.a", f"{LONG}*", "a" * 16):
        assert client.add(server, name) == "REFUSED", name
    assert Client(realm, COMPUTER).negotiate(server).add(server, "pc2-of-another-one") == "REFUSED"


@pytest.mark.parametrize(("principal", "name"), [(HOST, "pc1"), (CUT, LONG)])
def test_a_machine_sets_only_its_own_ptr_records(realm, server, principal, name):
    reverse, client = "2.0.192.in-addr.arpa", Client(realm, principal).negotiate(server)

    def point(label, target=None):
        """Delete the PTR records and add one, as SSSD does."""
        message = dns.update.UpdateMessage(reverse)
        message.delete(label, "PTR")
        if target:
            message.add(label, 60, "PTR", f"{target}.ad.example.")
        return client.rcode(server, message)

    server.do(f"ADD: 9.{reverse} PTR www.ad.example", "ADD: www.ad.example A 192.0.2.7")
    for address in ("192.0.2.7", "192.0.2.9"):
        assert client.add(server, name, data=address) == "NOERROR"
    rule = f"update on {reverse} names {{}} principals *@{REALM}".format
    for rules in (
        f"allow {rule('self')}; allow {rule('self types A, PTR')}",
        f"deny {rule('self-ptr')}; allow {rule('*')}",
    ):
        server.do(f"ACCOUNT pointers {rules}")
        assert point("7", name) == "REFUSED", rules
    server.do(f"ACCOUNT pointers allow {rule('self-ptr')}")
    assert point("7", name) == point("7", name) == "NOERROR"
    assert name in server.do(f"SHOW 7.{reverse} PTR")
    assert {point("7", "www"), point("8", name), point("9", name), point("9")} == {"REFUSED"}
    assert point("7") == "NOERROR"
