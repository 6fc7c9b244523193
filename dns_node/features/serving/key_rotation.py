"""The action that replaces the cluster keys on request, and with them the secret for DNS
cookies."""

from collections import Counter
from collections.abc import Iterator

from msgspec import structs

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.operations.conditions import Precondition
from dns_node.cluster.operations.keyring import open_keyring
from dns_node.cluster.operations.members import DropTokens
from dns_node.cluster.operations.needs import SIGNING
from dns_node.cluster.operations.sealing import unseal
from dns_node.cluster.operations.secrets import PutKeyring
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.members.key_renewal import KeyRenewal
from dns_node.features.serving import cookie_secrets
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.messages import Changed
from dns_node.service.actions.results import options_of
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown
from dns_node.service.requests.request import Edits
from dns_node.service.shell_commands import export_command
from dns_node.service.slices import Slices
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import Keyring

_PREVIEW = Message.note(
    "rotation_preview",
    "would replace the cluster key and the cookie secret, and revoke all join tokens",
)
_LOSS_PREVIEW = Message.warning(
    "secret_loss_preview", "would delete the secrets that the missing key encrypts"
)
_NO_KEY = Message.error(
    "no_cluster_key",
    "this node does not have the cluster key; rotate it on a voter",
    Hint("(see MEMBER list)"),
)
_KEY_MAY_EXIST = Message.error(
    "key_may_exist",
    "a member that can't be reached may still have the cluster key; start or remove it first",
    Hint("(see MEMBER list)"),
)
_NO_MAJORITY = Message.error(
    "key_not_stored",
    "a majority of the voters must store the new key first, and too few did",
    Hint("; see MEMBER list, and try again", page="; try again"),
)


class KeyRotation:
    """Replaces the cluster keys on request."""

    def __init__(self, api: NodeApi, member: LocalMember):
        self._api, self._member = api, member

    @action("POST /v1/cluster-key/rotate", Changed, right=Need("all"))
    async def rotate_key(self, call: Call) -> Answer:
        """Replace the cluster key, encrypt all secrets again, and revoke all join tokens. Only a
        voter can do this. Export the new key afterwards."""
        store = self._api.store
        # Keys of an earlier, failed request are not used: they may have leaked since.
        rewrites = cookie_secrets.rewrites(store.now_ms, rng=self._api.rng)
        renewal = KeyRenewal(self._api.rng, store, self._member.keys, rewrites)
        notes: tuple[Message, ...] = ()
        total = 0

        async def plan() -> Edits | Answer:
            nonlocal notes, total
            keyring = await self._read_keyring(is_forced=options_of(call).is_forced)
            if isinstance(keyring, Refused):
                return keyring
            if options_of(call).is_dry_run:  # Preparing would store new keys on the voters.
                has_key = keyring.voters in self._member.keys.keys
                notes = (_PREVIEW,) if has_key else (_PREVIEW, _LOSS_PREVIEW)
                return Done(store.shared_snapshot().revision(), has_changed=True)
            kinds, lost = await store.plan(call.actor.name, self._survey)
            if isinstance(prepared := await self._prepare(renewal, keyring), Refused):
                return prepared
            change, conditions = prepared
            notes, total = tuple(self._describe(change, kinds, lost)), kinds[SIGNING.strip()]
            # Join tokens are derived from the voters' key.
            return Edits((change, DropTokens()), conditions)

        answer = await store.change_as_planned(call.actor, (), plan, options_of(call))
        if not isinstance(answer, Done):
            return answer
        done, slices = 0, Slices(self._api.reactor)
        try:
            while not options_of(call).is_dry_run and (count := await renewal.reseal(call.actor)):
                done += count
                call.progress(done, max(done, total))
                await slices.rest()
        except StoreError as error:
            return Unknown(store.new_id(), f"the old key may still open DNSSEC keys ({error})")
        return structs.replace(answer, notes=notes)

    def _survey(self, snapshot: LmdbReader) -> tuple[Counter[str], list[str]]:
        """Return the number of readable secrets of each kind, and the names of the others."""
        keyring, keys = snapshot.keyring(), self._member.keys.keys
        keys = keys | ((keyring and open_keyring(keyring, keys)) or {})
        kinds, lost = Counter[str](), []
        for key, sealed in snapshot.rows_of("secrets", b"s", b"s"):
            name = key[1:].decode()
            if unseal(sealed.decode(), name, keys) is None:
                lost.append(name)
            elif name != cookie_secrets.NAME:
                kinds[name.partition(" ")[0]] += 1
        return kinds, lost

    async def _read_keyring(self, *, is_forced: bool) -> Keyring | Refused:
        await self._api.store.begin()
        with self._api.store.snapshot() as snapshot:
            keyring = snapshot.keyring()
            member = snapshot.member(self._api.node_id)
        if keyring is not None and keyring.voters in self._member.keys.keys:
            return keyring
        if keyring is None or not is_forced or member is None or member.role != "voter":
            return Refused.because(Code.CONFLICT, _NO_KEY)
        if await self._member.keys.fetch(keyring.voters) is None:
            return Refused.because(Code.UNAVAILABLE, _KEY_MAY_EXIST)
        return keyring

    async def _prepare(
        self, renewal: KeyRenewal, keyring: Keyring
    ) -> tuple[PutKeyring, tuple[Precondition, ...]] | Refused:
        try:
            prepared = await renewal.prepare(keyring, has_new_voters_key=True)
        except InputError as error:
            return Refused(Code.UNAVAILABLE, error.problems)
        return prepared or Refused.because(Code.UNAVAILABLE, _NO_MAJORITY)

    def _describe(
        self, change: PutKeyring, kinds: Counter[str], lost: list[str]
    ) -> Iterator[Message]:
        """Yield what the rotation *change* does, and what it leaves to the operator."""
        with self._api.store.snapshot() as snapshot:
            has_tokens, members = any(snapshot.tokens()), snapshot.members()
        if has_tokens:
            yield Message.note(
                "tokens_revoked", "all join tokens are revoked", Hint("; MEMBER add makes new ones")
            )
        for member in members:
            if member.token and not member.fingerprint:
                yield Message.warning(
                    "token_still_valid",
                    "node {node:word} can still join with the token that reserved its place",
                    Hint(
                        f"; MEMBER remove {member.node} prevents that",
                        page="; remove that member to prevent it",
                    ),
                    node=member.node,
                )
        if lost:
            yield Message.warning(
                "secrets_lost",
                "unreadable secrets were deleted: {secrets:public}",
                secrets=", ".join(lost),
            )
        if kinds:
            counts = ", ".join(f"{count} {kind}" for kind, count in kinds.items())
            yield Message.note(
                "secrets_kept",
                "secrets encrypted again, but not replaced: {counts:public}",
                counts=counts,
            )
        key = change.after.voters
        yield Message.note(
            "new_cluster_key",
            "the cluster key is now {key:word}; export it:",
            key=key,
        )
        command = export_command(self._api.launch, f"cluster-key-{key}.json")
        yield Message.note("export_command", "  {command:public}", command=command)
