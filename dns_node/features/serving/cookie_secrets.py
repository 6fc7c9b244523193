"""The cluster-wide DNS cookie secrets: replicated in encrypted form, and rolled over in stages.

All cookie secrets are stored as one store secret, sealed with the members' key. A rollover is a
single change. Every node accepts the new secret immediately and starts issuing cookies with it ten
minutes later. The old secret is accepted until its last cookie expires (RFC 7873 section 7.1, RFC
9018 section 5).
"""

import json
from collections.abc import Callable
from random import Random

from msgspec import structs

from dns_node.cluster.members.key_exchange import KeyExchange
from dns_node.cluster.operations.conditions import SecretIs
from dns_node.cluster.operations.keyring import Rewrite
from dns_node.cluster.operations.sealing import NONCE_SIZE_OCTETS, seal, unseal
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.answer.block_layout import SECRETS_MAX
from dns_node.dns.answer.cookies import AGE_S_MAX, FUTURE_S_MAX, SECRET_SIZE_OCTETS
from dns_node.dns.answer.shared_block import TimedSecret
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.requests.request import NO_OPTIONS, Actor, Edits, Options

NAME = "cookies"

STAGED_S = 600
"""Delay before a new secret is used to issue cookies, so that every node has received it."""

FOREVER_S = 1 << 62
PAUSE_S_MAX = 30
"""Maximum delay between retries."""

DAY_S = 86_400


def compose_secrets(secrets: tuple[TimedSecret, ...]) -> bytes:
    """Serialize *secrets*, unencrypted."""
    rows = [(one.used_from_s, one.accepted_until_s, one.secret.hex()) for one in secrets]
    return json.dumps(rows).encode()


def parse_secrets(octets: bytes) -> tuple[TimedSecret, ...]:
    """Parse the output of `compose_secrets`; raises ValueError on other input."""
    rows = json.loads(octets)
    if not isinstance(rows, list) or len(rows) > SECRETS_MAX:
        raise ValueError("not a list of secrets")
    found = tuple(TimedSecret(int(a), int(b), bytes.fromhex(text)) for a, b, text in rows)
    if any(len(one.secret) != SECRET_SIZE_OCTETS for one in found):
        raise ValueError("a secret has the wrong size")
    return found


def rolled(
    secrets: tuple[TimedSecret, ...], now_s: int, fresh: bytes, is_at_once: bool = False
) -> tuple[TimedSecret, ...] | None:
    """Return *secrets* with the new secret *fresh* added; None if a rollover is still in progress.

    With *is_at_once*, all older secrets are revoked immediately, for example after a leak.
    """
    good = [
        TimedSecret(0, one.accepted_until_s, one.secret) if _is_misdated(one, now_s) else one
        for one in sorted(secrets, key=lambda one: one.used_from_s)
        if now_s < one.accepted_until_s
    ]
    if is_at_once or not good:
        return (TimedSecret(now_s, FOREVER_S, fresh),)
    if any(one.used_from_s > now_s for one in good) or len(good) >= SECRETS_MAX:
        return None
    used_from_s = now_s + STAGED_S
    end_s = used_from_s + AGE_S_MAX + FUTURE_S_MAX
    ending = [
        TimedSecret(one.used_from_s, min(one.accepted_until_s, end_s), one.secret) for one in good
    ]
    return (*ending, TimedSecret(used_from_s, FOREVER_S, fresh))


def is_due(secrets: tuple[TimedSecret, ...], now_s: int, age_max_d: int) -> bool:
    """Return whether a rollover is due: the newest secret is older than *age_max_d* days, or a
    secret is dated far in the future by a wrong clock and might not be used for years."""
    if any(_is_misdated(one, now_s) for one in secrets):
        return True
    newest_s = max((one.used_from_s for one in secrets), default=0)
    return now_s - newest_s >= age_max_d * DAY_S


def _is_misdated(secret: TimedSecret, now_s: int) -> bool:
    return secret.used_from_s > now_s + 2 * STAGED_S


def rewrites(now_ms: Callable[[], int], *, rng: Random) -> dict[str, Rewrite]:
    """Return the rewrite with which a renewal of the cluster keys replaces all cookie secrets by a
    new one, because whoever has the old keys may know them."""

    def replaced(plain: bytes) -> bytes:
        following = rolled((), now_ms() // 1000, rng.randbytes(SECRET_SIZE_OCTETS), is_at_once=True)
        assert following is not None
        return compose_secrets(following)

    return {NAME: replaced}


class CookieSecretManager:
    """Creates and renews the cookie secrets in *store*, and passes them to the workers of *node*
    through *put*.

    *is_leading()* returns whether this node is the leader; *age_max_d()* returns the configured
    maximum age of a secret in days.
    """

    def __init__(
        self,
        node: str,
        store: ReplicatedStore,
        keys: KeyExchange,
        put: Callable[[tuple[TimedSecret, ...]], None],
        is_leading: Callable[[], bool],
        age_max_d: Callable[[], int],
        *,
        rng: Random,
    ):
        self._actor = Actor.of_node("cookies", node)
        self._store, self._keys, self._put, self._rng = store, keys, put, rng
        self._is_leading, self._age_max_d = is_leading, age_max_d
        self.secrets: tuple[TimedSecret, ...] = ()
        self._sealed: str | None = None
        self._pause_s = self._left_s = 0

    def load(self) -> None:
        """Pass the stored secrets to the workers, if this node can decrypt them."""
        sealed, _ = self._read_sealed()
        if sealed is not None:
            self._open(sealed)

    async def step(self) -> bool:
        """Load, create or renew the secrets as needed; calls must not overlap. If the result is
        false, call again in a second."""
        if self._left_s > 0:
            self._left_s -= 1
            return False
        is_done = await self._step()
        self._left_s = self._pause_s = 0 if is_done else min(PAUSE_S_MAX, self._pause_s * 2 + 1)
        return is_done

    async def _step(self) -> bool:
        """Load the cookie secrets and, on the leader, create or renew them if due. Return whether
        they are usable and up to date."""
        sealed, key = self._read_sealed()
        if key is None:
            return False
        is_open = sealed is not None and self._open(sealed)
        if self._is_leading() and (
            not is_open or is_due(self.secrets, self._now_s(), self._age_max_d())
        ):
            answer = await self._propose(self.secrets if is_open else (), sealed, key)
            return isinstance(answer, Done)
        return is_open

    def _read_sealed(self) -> tuple[str | None, bytes | None]:
        """Return the sealed secrets from the store, and the sealing key if this node has it."""
        with self._store.snapshot() as snapshot:
            sealed, keyring = snapshot.secret(NAME), snapshot.keyring()
        return sealed, None if keyring is None else self._keys.keys.get(keyring.members)

    def _open(self, sealed: str) -> bool:
        """Decrypt *sealed* and pass the secrets to the workers; return False if that fails."""
        if sealed == self._sealed:
            return True
        plain = unseal(sealed, NAME, self._keys.keys)
        if plain is None:
            return False
        try:
            self.secrets, self._sealed = parse_secrets(plain), sealed
        except ValueError:
            return False
        self._put(self.secrets)
        return True

    async def roll(self, is_at_once: bool, options: Options = NO_OPTIONS) -> Answer:
        """Start a rollover; with *is_at_once*, also revoke all older secrets immediately."""
        sealed, key = self._read_sealed()
        if key is None or (sealed is not None and not self._open(sealed)):
            why = "this node can't read the secrets in force yet; try again, or on another node"
            return Refused.because(Code.CONFLICT, why)
        return await self._propose(self.secrets if sealed else (), sealed, key, is_at_once, options)

    async def _propose(
        self,
        secrets: tuple[TimedSecret, ...],
        sealed: str | None,
        key: bytes,
        is_at_once: bool = False,
        options: Options = NO_OPTIONS,
    ) -> Answer:
        secret = self._rng.randbytes(SECRET_SIZE_OCTETS)
        following = rolled(secrets, self._now_s(), secret, is_at_once)
        if following is None:
            return Refused.because(
                Code.CONFLICT, "a roll-over is under way; add `now` to replace the secret anyway"
            )
        fresh = seal(compose_secrets(following), NAME, key, self._rng.randbytes(NONCE_SIZE_OCTETS))
        edits = Edits((PutSecret(NAME, fresh),), (SecretIs(NAME, sealed),))
        answer = await self._store.change(self._actor, edits, options)
        if isinstance(answer, Done) and options.is_dry_run:
            when = "at once" if is_at_once else f"in {STAGED_S // 60} minutes"
            text = "the cookie secret would be replaced {when:public}"
            return structs.replace(answer, notes=(Message.note("cookie_secret", text, when=when),))
        if isinstance(answer, Done):
            self.secrets, self._sealed = following, fresh
            self._put(following)
        return answer

    def _now_s(self) -> int:
        return self._store.now_ms() // 1000
