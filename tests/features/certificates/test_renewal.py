"""Orders and renewals at Pebble: failures, changes of leader, and what each node installs."""

import asyncio
import json
import socketserver
import threading
from dataclasses import replace
from datetime import UTC, datetime
from email.utils import formatdate

import dns.flags
import dns.message
import dns.rrset
import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.operations.keyring import renew_keyring
from dns_node.cluster.operations.sealing import key_id
from dns_node.config.http_section import Http
from dns_node.config.shared_settings import in_force
from dns_node.features.certificates import renewal, schedule
from dns_node.features.certificates.renewal import Renewal, SupersededError
from dns_node.features.certificates.schedule import DAY_S, HOUR_S
from dns_node.features.certificates.state import KeyMissingError, account_secret, effective_section
from dns_node.features.certificates.tasks import KEY_WAIT_S, CertificateTasks
from dns_node.transports.certificate import ISSUED_FILE
from dns_node.transports.server_certificate import FILE_NAME, ServerCertificate
from tests.cluster.operations.keyrings import first_keyring, fresh
from tests.features.certificates import authority as paths
from tests.features.certificates.authority import problem
from tests.features.certificates.conftest import NAME
from tests.interfaces.http.conftest import Client
from tests.system_clock import YEAR_S

PLACE = "example.com.", f"_acme-challenge.{NAME}."


@pytest.fixture
def node(node, authority):
    node.do(f"CERTIFICATE set {NAME} *.{NAME} directory={authority.url} email=me@example.com")
    authority.requests.clear()
    return node


def interrupt(node, authority, path):
    """Run a step in which the node stops leading when a request for *path* arrives."""
    authority.hooks[path] = lambda: setattr(node, "is_leading", False)
    with pytest.raises(SupersededError):
        node.step()
    del authority.hooks[path]
    node.is_leading = True


def test_challenges_are_signed_and_leave_other_records_alone(node, authority):
    node.do(f'ADD: {PLACE[1]} 300 TXT "other"', "DNSSEC example.com on")
    before, seen = node.texts()[PLACE], []
    authority.hooks[paths.CHALLENGE] = lambda: seen.append(node.texts()[PLACE])
    state = node.step()
    assert seen and all(len(each.rdatas) == 3 and each.signatures for each in seen)
    assert node.texts()[PLACE].with_signatures(()) == before.with_signatures(())
    assert (state.issued.request.names, state.challenges) == ((f"*.{NAME}", NAME), ())


def test_it_is_renewed_with_a_new_key_when_it_is_due_and_not_before(node, authority):
    node.step()
    first = node.state().issued
    node.move_to(first.renew_s - 60)
    assert node.step().issued.pem == first.pem
    node.move_to(first.renew_s)
    assert node.step().issued.certificate().public_key() != first.certificate().public_key()
    assert all(each.get("onlyReturnExisting") for each in authority.payloads(paths.ACCOUNT))


def download_like(model, key, names=(NAME, f"*.{NAME}")):
    """Return a reply with a certificate for *key* and *names*. It has no subject, and the issuer
    and the dates of *model*."""
    dates = model.not_valid_before_utc, model.not_valid_after_utc
    builder = x509.CertificateBuilder(model.issuer, x509.Name([]), key.public_key(), 1, *dates)
    builder = builder.add_extension(x509.SubjectAlternativeName(map(x509.DNSName, names)), True)
    return 200, {"Replay-Nonce": "AAAA"}, builder.sign(key, SHA256()).public_bytes(Encoding.PEM)


def ordered_key(node):
    return load_pem_private_key(node.state().attempts.order.key, None)


@pytest.mark.parametrize("fault", ["another key", "a missing name"])
def test_a_certificate_that_was_not_ordered_does_not_replace_the_old_one(node, authority, fault):
    def download():
        if fault == "another key":
            return download_like(first.certificate(), ec.generate_private_key(ec.SECP256R1()))
        return download_like(first.certificate(), ordered_key(node), [NAME])

    first = node.step().issued
    node.do("CERTIFICATE renew")
    authority.hooks[paths.DOWNLOAD] = download
    state = node.step()
    assert state.issued.pem == first.pem and state.attempts.retry_s > node.now_s()
    assert "not ordered" in " ".join(node.say("CERTIFICATE").lines)


def test_a_certificate_without_a_subject_is_used_with_a_warning(node, authority):
    client, first = Client(node, "allow read"), node.step().issued.certificate()
    assert not client.ask("GET", "/v1/certificate")[1]["warnings"]
    node.do("CERTIFICATE renew")
    authority.hooks[paths.DOWNLOAD] = lambda: download_like(first, ordered_key(node))
    node.step()
    status = client.ask("GET", "/v1/certificate")[1]
    assert (status["state"], len(status["warnings"])) == ("valid", 1)


@pytest.mark.parametrize("path", [paths.ORDER, paths.CHALLENGE, paths.FINALIZE, paths.DOWNLOAD])
def test_a_new_leader_completes_the_order_of_the_old_one(node, authority, path):
    interrupt(node, authority, path)
    order = node.state().attempts.order
    assert node.texts() or path == paths.ORDER
    assert node.step().issued.pem.startswith(order.key)
    assert not node.texts()


@pytest.mark.parametrize(
    "line", ["CERTIFICATE off", "SETTINGS quiet true", "DROP example.com force"]
)
def test_the_challenges_of_an_abandoned_order_are_removed(node, authority, line):
    interrupt(node, authority, paths.CHALLENGE)
    node.do(line)
    authority.requests.clear()
    assert (node.step().challenges, node.texts(), authority.requests) == ((), {}, [])


def test_an_order_that_the_authority_has_forgotten_is_placed_again(node, authority):
    interrupt(node, authority, paths.CHALLENGE)
    path = node.state().attempts.order.url.removeprefix(authority.url.removesuffix("/dir"))
    authority.hooks[path] = lambda: problem(404, "malformed")
    assert node.step().issued and not node.texts()


def test_a_rotation_of_the_cluster_key_does_not_end_an_order(node, authority):
    async def rotate():
        made, keys = fresh(1, True), node.store.keys()
        with node.store.snapshot() as snapshot:
            change = renew_keyring(snapshot.keyring(), dict(snapshot.secrets()), keys, made)
        keys.clear()
        keys.update({key_id(key): key for key in (made.members, made.voters)})
        await node.apply(change)

    def sleep(seconds):
        keys = node.store.keys()
        if key_id(fresh(1, True).voters) not in keys:
            asyncio.run(rotate())

    assert node.step(sleep).issued


def test_failures_pause_longer_and_longer_and_leave_no_records(node, authority):
    authority.hooks[paths.CHALLENGE] = lambda: problem(500, "serverInternal")
    pauses = []
    for _ in range(3):
        retry_s = node.step().attempts.retry_s
        pauses.append(round((retry_s - node.now_s()) / 60))
        assert not node.texts()
        node.move_to(retry_s - 30)
        authority.requests.clear()
        node.step()
        assert not authority.requests
        node.move_to(retry_s + 1)
    assert pauses == [2, 4, 8]
    authority.hooks.clear()
    assert node.step().issued and node.state().attempts is None


@pytest.mark.parametrize("is_date", [False, True])
def test_retry_after_is_honoured_unless_it_is_forced(node, authority, is_date):
    until_s = node.now_s() + 2 * DAY_S
    wait = formatdate(until_s, usegmt=True) if is_date else str(int(2 * DAY_S))
    authority.hooks[paths.ORDER] = lambda: problem(429, "rateLimited", Retry_After=wait)
    assert node.step().attempts.held_until_s == pytest.approx(until_s, abs=60)
    authority.hooks.clear()
    node.move_to(until_s - HOUR_S)
    node.do("SETTINGS acme.email you@example.com")
    assert node.say("CERTIFICATE renew").exit_status == 1
    assert node.step().issued is None
    node.do("CERTIFICATE renew force")
    assert node.step().issued


@pytest.mark.parametrize(
    ("ahead_s", "headers"), [(HOUR_S, {}), (YEAR_S, {}), (YEAR_S, {"Retry_After": "3600"})]
)
def test_no_attempt_waits_for_the_date_of_a_clock_that_was_ahead(node, authority, ahead_s, headers):
    authority.hooks[paths.ORDER] = lambda: problem(403, "unauthorized", **headers)
    node.ahead_s = ahead_s
    assert node.step().attempts.failures == 1
    authority.hooks.clear()
    node.ahead_s = 0
    assert node.step().issued


def test_an_order_does_not_poll_until_the_date_of_a_clock_that_was_ahead(node, authority):
    def sleep(seconds):
        pauses.append(seconds)
        node.ahead_s = sum(pauses)
        assert node.ahead_s < HOUR_S

    authority.hooks[paths.CHALLENGE] = lambda: (200, {"Replay-Nonce": "AAAA"}, b"{}")
    node.ahead_s, pauses = YEAR_S, []
    assert node.step(sleep).attempts.failures == 1


def test_renewal_information_is_requested_after_a_clock_was_ahead(node, authority):
    node.step()
    leader, asked = Renewal(node, lambda: True), []
    authority.hooks[paths.WINDOW] = lambda: asked.append(node.ahead_s) or problem(404, "malformed")
    for node.ahead_s in (30 * DAY_S, 0, 1):
        asyncio.run(leader.step())
    assert asked == [30 * DAY_S, 0]


def test_retry_after_of_other_resources_or_of_a_finished_step_delays_nothing(node, authority):
    def add_wait(document, fields):
        if "finalize" not in document or document["status"] in ("ready", "valid"):
            fields["Retry-After"] = "86400"

    authority.rewrites.append(add_wait)
    assert node.step().issued and node.ahead_s < HOUR_S


def test_retry_after_of_an_order_in_progress_is_honoured(node, authority):
    def delay(document, fields):
        if authority.payloads(paths.FINALIZE):
            document["status"], fields["Retry-After"] = "processing", "86400"

    authority.rewrites.append(delay)
    assert node.step().attempts.held_until_s == pytest.approx(node.now_s() + DAY_S, abs=60)


@pytest.mark.parametrize("recovers", [True, False])
def test_a_failed_challenge_that_stays_pending_is_shown_and_tried_again(node, authority, recovers):
    """step-ca validates once per request, and stores the error in the pending challenge."""
    shown = []

    def add_error(document, fields):
        for challenge in document.get("challenges", ()) if shown else ():
            challenge["error"] = {"type": "urn:ietf:params:acme:error:dns", "detail": "no TXT"}

    def validate():
        shown.append("no TXT" in node.state().attempts.problem and bool(node.texts()))
        node.ahead_s += 20 if recovers else 100
        return None if recovers and shown[-1] else (200, {"Replay-Nonce": "AAAA"}, b"{}")

    authority.rewrites.append(add_error)
    authority.hooks[paths.CHALLENGE] = validate
    state = node.step()
    assert any(shown) and not node.texts()
    assert state.issued if recovers else "no TXT" in state.attempts.problem


def test_a_name_that_a_wildcard_covers_is_not_ordered(node, authority):
    ordered = {NAME, f"*.{NAME}", f"a.b.{NAME}", f"*.c.{NAME}"}
    node.do(f"CERTIFICATE set www.{NAME} {' '.join(ordered)} directory={authority.url}")
    first = node.step().issued
    assert {each["value"] for each in authority.payloads(paths.ORDER)[0]["identifiers"]} == ordered
    assert first and node.step().issued.pem == first.pem


def test_a_former_leader_passes_on_a_rate_limit(node, authority):
    def limit():
        node.is_leading = False
        return problem(429, "rateLimited")

    authority.hooks[paths.ORDER] = limit
    assert node.step().attempts.held_until_s > node.now_s() + HOUR_S / 2


def test_rfc9773_the_renewal_follows_the_suggested_window(node, authority):
    window = [node.now_s() + days * DAY_S for days in (10, 11)]

    def suggest():
        start, end = (datetime.fromtimestamp(each, UTC).isoformat() for each in window)
        return 200, {}, json.dumps({"suggestedWindow": {"start": start, "end": end}}).encode()

    authority.hooks[paths.WINDOW] = suggest
    first = node.step().issued
    assert window[0] - 1 <= first.renew_s <= window[1]
    before = node.revision()
    assert node.step().issued == first and node.revision() == before

    window[:] = [node.now_s() - 2 * HOUR_S, node.now_s() - HOUR_S]  # As before a revocation.
    node.ahead_s += 2 * HOUR_S
    node.step()
    authority.requests.clear()
    authority.hooks[paths.ORDER] = lambda: (
        problem(409, "alreadyReplaced") if "replaces" in authority.requests[-1][1] else None
    )
    assert node.step().issued.pem != first.pem
    assert "replaces" in authority.payloads(paths.ORDER)[0]


@given(st.floats(1, 1e9), st.floats(-1e9, 1e9), st.floats(0, 1e9), st.floats(0, 1))
def test_no_window_causes_an_endless_series_of_orders_or_an_alarm(life_s, start_s, size_s, share):
    for window in (None, (start_s, start_s + size_s)):
        renew_s = schedule.renewal_time(0, life_s, window, share)
        assert min(HOUR_S, life_s / 4) <= renew_s < life_s * schedule.ALARM_SHARE


@pytest.fixture
def secondary(node):
    """A secondary server that has the challenges once it has been asked `lag` times."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            reply = dns.message.make_response(dns.message.from_wire(self.request[0]))
            reply.flags |= dns.flags.AA
            server.lag -= 1
            if server.lag < 0:
                texts = [each[1:].decode() for each in node.texts()[PLACE].rdatas]
                reply.answer = [dns.rrset.from_text_list(PLACE[1], 1, "IN", "TXT", texts)]
            self.request[1].sendto(reply.to_wire(), self.client_address)

    with socketserver.UDPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        transfers = replace(
            node.settings.transfers, notify=(f"127.0.0.1:{server.server_address[1]}",)
        )
        node.settings = replace(node.settings, transfers=transfers)
        yield server
        server.shutdown()


def test_the_authority_is_told_only_once_a_secondary_has_the_challenge(node, authority, secondary):
    secondary.lag, lags = 20, []
    authority.hooks[paths.CHALLENGE] = lambda: lags.append(secondary.lag)
    assert node.step().issued and max(lags) < 0


def test_a_member_that_stays_behind_delays_the_certificate_but_not_for_ever(node, authority):
    node.replica.visible = ("0",), ("1",), ()
    for _ in range(renewal.STRICT_ATTEMPTS):
        node.move_to(node.step().attempts.retry_s + 1)
        assert not authority.payloads(paths.CHALLENGE) and not node.texts()
    assert node.step().issued


def test_a_leader_without_the_voters_key_replaces_nothing(node, authority):
    del node.store.keys()[first_keyring()[0].voters]
    before = node.revision()
    with pytest.raises(KeyMissingError):
        node.step()
    assert node.revision() == before


def follower(node):
    """Return the tasks of *node* as a follower, after one run."""
    with node.store.snapshot() as snapshot:
        node.settings = in_force(node.settings, dict(snapshot.settings()))
    tasks = CertificateTasks(node, lambda: False, node.now_s)
    tasks.follow()
    return tasks


def test_files_take_precedence_and_undo_brings_the_certificate_back(node, authority, tmp_path):
    issued, section = node.step().issued.certificate().fingerprint(SHA256()).hex(), Http()
    served = ServerCertificate(str(tmp_path), ["localhost"], lambda: section, rng=node.rng)
    self_signed = served.fingerprint

    def fingerprint():
        follower(node)
        served.refresh()
        return served.fingerprint

    assert fingerprint() == issued
    assert (tmp_path / ISSUED_FILE).stat().st_mode & 0o777 == 0o600
    section = Http(certificate=str(tmp_path / FILE_NAME))
    assert fingerprint() == self_signed
    section = Http()
    node.do("CERTIFICATE off")
    assert fingerprint() == self_signed
    node.do(f"UNDO {node.revision()}")
    assert fingerprint() == issued
    authority.requests.clear()
    node.step()
    assert not authority.payloads(paths.ORDER)


def test_an_edge_gets_the_certificate_but_not_the_account(node, tmp_path):
    pem, ring = node.step().issued.pem, first_keyring()[0]
    del node.store.keys()[ring.voters]
    tasks = follower(node)
    with node.store.snapshot() as snapshot:
        assert ring.voters in snapshot.secret(
            account_secret(effective_section(snapshot, node.settings))
        )
    node.store.keys().clear()
    node.ahead_s += KEY_WAIT_S + 1
    with pytest.raises(KeyMissingError):
        tasks.follow()
    assert (tmp_path / ISSUED_FILE).read_bytes() == pem


def test_alarms_tell_of_a_failed_renewal_and_long_before_the_expiry(node, authority):
    def alarms(is_leading):
        tasks = (
            follower(node) if not is_leading else CertificateTasks(node, lambda: True, node.now_s)
        )
        tasks.follow()
        return {subject for subject, text in tasks.problems().items() if text}

    issued = node.step().issued
    assert not alarms(is_leading=False)
    authority.hooks["/"] = lambda: (503, {}, b"")
    node.move_to(issued.renew_s + 1)
    node.step()
    assert (alarms(is_leading=True), alarms(is_leading=False)) == ({"acme order"}, set())
    node.move_to(issued.expires_s - 14 * DAY_S)
    assert alarms(is_leading=False) == {"acme expiry"}
    authority.hooks.clear()
    node.step()
    assert not alarms(is_leading=False)
