"""The action and the verb KERBEROS, which show this node's keytab and the rules for principals."""

from collections.abc import Iterator
from typing import Annotated, Final

from msgspec import Meta, Struct

from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.kerberos.grants import principal_accounts
from dns_node.features.kerberos.keytab import ServiceKey
from dns_node.features.kerberos.service import KerberosService
from dns_node.service.access.principals import is_principal, own_name, realm_of
from dns_node.service.access.rules import Need, known_rules, rules_for_principal
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.verb import Invocation, Topic, Verb


class KerberosQuery(Struct, forbid_unknown_fields=True):
    """With a *principal*, only the rules that apply to it are listed."""

    principal: Annotated[str, Meta(max_length=255)] | None = None


class PrincipalRule(Struct):
    """A rule for principals, and the account that has it."""

    account: str
    rule: str


class Kerberos(Struct):
    """Updates with Kerberos on the node that was asked.

    *keytab* is the path of its keytab, and *keys* are in it. *problem* says why updates fail.
    *contexts* counts the keys that clients have negotiated with the node. *own_name* is what `self`
    stands for in the rules of the principal in the query.
    """

    keytab: str | None
    keys: list[ServiceKey]
    problem: str | None
    contexts: int
    rules: list[PrincipalRule]
    warnings: list[str]
    own_name: str | None = None


def _render(found: Kerberos, call: Call[KerberosQuery]) -> Iterator[str]:
    if found.keytab is None:
        yield "this node uses no keytab"
    else:
        yield f"keytab {found.keytab}"
        yield from (f"  {key.principal}, version {key.version}" for key in found.keys)
        yield f"negotiated keys: {found.contexts}"
    if found.own_name:
        yield f"self is {found.own_name}"
    yield from (f"{each.account}  {each.rule}" for each in found.rules)
    if not found.rules:
        yield f"no rules for {call.query.principal or 'principals'}"
    yield from (warning_line(each) for each in filter(None, (found.problem, *found.warnings)))


KERBEROS: Final = Verb(
    "KERBEROS",
    "show the keytab, and the rules for Kerberos principals",
    "The keytab is kerberos.keytab in the node's configuration file. Accounts have the rules:\n\n"
    "  ACCOUNT add machines allow update names self principals *$@EXAMPLE.COM",
    rank=385,
    topic=Topic.ACCESS,
)
Principal = Annotated[str, Kind("PRINCIPAL")]


@form(
    KERBEROS,
    "[PRINCIPAL]",
    "show all rules for principals, or those that apply to one",
    example="KERBEROS PC7$@EXAMPLE.COM",
    also=("list|show|status [PRINCIPAL]",),
)
def show_rules(principal: Principal | None = None) -> Invocation:
    return Invocation(KerberosActions.show_kerberos, query=KerberosQuery(principal), render=_render)


class KerberosActions:
    """Describes the *service* of this node."""

    def __init__(self, service: KerberosService):
        self._service = service

    @action("GET /v1/kerberos", Kerberos, right=Need("accounts"), query=KerberosQuery)
    async def show_kerberos(self, call: Call[KerberosQuery]) -> Kerberos:
        """Show whether this node accepts updates with Kerberos, and the rules for principals."""
        principal = call.query.principal
        if principal is not None and not is_principal(principal):
            hint = "Write NAME@REALM, such as host/pc7.example.com@EXAMPLE.COM."
            raise ActionError.of(Code.INVALID, "This is not the name of a principal.", hint)
        listed, realms = [], set()
        with call.api.store.snapshot() as snapshot:
            for name, row in principal_accounts(snapshot):
                rules = known_rules(row.rules)
                realms |= {realm_of(each) for rule in rules for each in rule.principals}
                if principal is None:
                    rules = tuple(rule for rule in rules if rule.principals or rule.is_denial)
                else:
                    rules = rules_for_principal(principal, name, rules)
                listed += [PrincipalRule(name, rule.text) for rule in rules]
        keys, problem = self._service.check()
        return Kerberos(
            self._service.keytab or None, keys, problem or None, self._service.state.contexts,
            listed, list(_find_misspelled(realms, keys)), principal and own_name(principal),
        )  # fmt: skip


def _find_misspelled(realms: set[str], keys: list[ServiceKey]) -> Iterator[str]:
    """Yield a warning for each of the *realms* that is one of the keytab in another letter case."""
    known = {realm_of(key.principal) for key in keys}
    for realm in sorted(realms - known):
        for meant in (each for each in known if each.lower() == realm.lower()):
            yield f"a rule names the realm {realm}, which does not match {meant}."
