"""Draws requests: most from templates that are filled with what exists, and the others from the
declared actions and console verbs, so that a new one takes part without being listed."""

import json
import re
from functools import cache
from operator import attrgetter
from random import Random
from urllib.parse import quote, urlencode

import msgspec.inspect as types

from dns_node.config.shared_settings import LIVE
from dns_node.processes.node.features import FEATURES
from dns_node.service.actions.action import Action
from dns_node.service.actions.grammar import Form
from dns_node.service.actions.messages import TimedOptions
from dns_node.service.features import declarations
from tests.driver import names
from tests.driver.picture import Key, Picture
from tests.driver.templates import TEMPLATES, Blanks

ZONES = names.FIRM, names.SHOP, names.CORP
NAMES = (*ZONES, *(f"www.{zone}" for zone in ZONES))
WORDS = {
    "settings/name": LIVE,
    "accounts/name|account": ("anna", "web"),
    "domain-sets/name": ("regional",),
    "members/id|leader/id": ("0", "1", "2"),
    "revision": ("20", "40"),
    "zone": ZONES,
    "view": tuple(names.NETWORKS),
    "device": ("Tablet",),
    "type": ("A", "A", "A", "ANY", "TXT"),
    "networks": ("192.0.2.0/24", "10.0.0.0/8"),
    "rules": ("operator", f"zone {names.FIRM}"),
    "from|to": ("21:00", "07:00"),
    "add|remove": ("adguard", "tiktok", names.RESOLVED[0]),
    "address|addresses|records|members|upstreams|value": ("192.0.2.1", names.UPSTREAM),
    "file|text": (f"$TTL 300\n{names.HEAD}",),
}
"""Likely values of a text, by the end of its path in the request. Any other text is a name."""
NUMBERS = 1, 60, 600, 86_400
OWN_STEPS = re.compile(
    r"UNDO|RELOAD|.*/(undo|restore)$|MEMBER remove|DELETE /v1/members|GET /v1/events"
    r"|EXPORT all"
)
"""The requests that have steps of their own, those that take a node away for good, the one
whose reply never ends, and the one whose files would make a later line change what it does not
name."""
IN_PROCESS = {
    "accounts", "blocking", "delegations", "devices", "dnssec", "history", "key_values",
    "local_names", "pools", "records", "resolver", "reverse", "settings", "views", "zone_files",
}  # fmt: skip
"""The features whose actions need no other process."""


@cache
def declared(kind: type, is_whole: bool) -> list:
    """Return the routes or the forms that can be drawn, for whole nodes or for the fast tier.
    Forms without an example are other spellings."""
    features = [each for each in FEATURES if is_whole or each.name in IN_PROCESS]
    found = [each for each, _, _ in declarations(features, kind)]
    texts = [each.route if kind is Action else "".join(each.examples[:1]) for each in found]
    return [
        each for each, text in zip(found, texts, strict=True) if text and not OWN_STEPS.match(text)
    ]


class Requests(Random):
    """A generator that favours one zone and a few features, so that these meet. It takes its
    arguments from the present *picture*."""

    def __init__(self, seed: int, *, is_whole: bool):
        super().__init__(seed)
        self.picture, self._is_whole = Picture(), is_whole
        self.zone = self.choice(names.FORWARD)
        factors = {feature: self.choice((0.3, 1, 1, 4)) for feature in TEMPLATES}
        pairs = [(w * factors[f], text) for f, rows in TEMPLATES.items() for w, text in rows]
        self._weights, self._templates = zip(*pairs, strict=True)

    def fill(self, template: str) -> str:
        """Return *template* with its blanks filled, or '' if something does not exist."""
        try:
            blanks = Blanks(self, self.picture)
            return re.sub(
                r"<([\w.]+)>", lambda found: attrgetter(found[1])(blanks), template
            ).strip()
        except LookupError:
            return ""

    def request(self) -> list:
        """Return a sender, a line or a route, and perhaps a body, from a template."""
        while not (text := self.fill(self.choices(self._templates, self._weights)[0])):
            pass
        method, _, rest = text.partition(" /")
        if " " in method or not rest:
            return ["console", text]
        target, _, body = rest.partition(" ")
        body = json.loads(body) if body.startswith("{") else body or None
        return [self.sender(text), f"{method} /{target.rstrip('?')}", body]

    def sender(self, text: str) -> str:
        """Return an account for a request: mostly one that may send it."""
        able = [each for each, zones in names.REACH.items() if any(z in text for z in zones)]
        able = [each for each in able if each != "watcher" and "/rrsets/" in text]
        return self.choice([names.ADMIN] * 12 + able * 3 + [self.choice([*names.ROLES])])

    def any_line(self) -> list:
        """Return a variation of an example of a console verb."""
        line = self.choice(self.choice(declared(Form, self._is_whole)).examples)
        zones = [each for each in ZONES if self.picture.has_zone(each)] or ZONES
        line = re.sub(r"example\.(com|org)", self.choice(zones), line)
        line = line.replace("192.0.2.53", names.UPSTREAM).replace(
            " example.net", " provider.example"
        )
        if self.random() < 0.5:
            line = re.sub(r" (view=kids|device=Tablet)", "", line)
        line = line.replace("kids", self.choice(self.picture.views() or ["office"]))
        return ["console", line.replace("192.0.2.20", names.TABLET)]

    def any_request(self) -> list:
        """Return any HTTP request, of the administrator or of a limited account."""
        method, target, body = draw_request(self, self.choice(declared(Action, self._is_whole)))
        is_limited = self.random() < (0.7 if method == "GET" else 0.2)
        return [
            self.choice([*names.ROLES]) if is_limited else names.ADMIN,
            f"{method} {target}",
            body,
        ]

    def edit(self) -> list:
        """Return the arguments of the step `edit`, mostly for records that it can change."""
        blanks, do = Blanks(self, self.picture), self.choice(("add", "add", "replace", "remove"))
        own = [k for k in self.picture.keys("records") if k.name.split(".")[0] in names.LABELS]
        own = [key for key in own if key.rrtype in ("A", "AAAA", "TXT")]
        if do == "remove" and own:
            key = self.choice(own)
            value = self.choice(sorted(self.picture.facts[key].values))
        else:
            name = self.fill("<host>") or NAMES[-1]
            value = self.choice((*names.ADDRESSES, f'"{names.memo_of(name)}"'))
            rrtype = "TXT" if "memo" in value else "AAAA" if ":" in value else "A"
            key = Key("records", "", name, rrtype, blanks.place)
        interfaces = ("console", "http") + ("update", "key", "powerdns") * (not key.view)
        return [self.choice(interfaces), do, key.name, key.rrtype, int(blanks.ttl), value, key.view]


def draw_request(rng: Random, action: Action) -> tuple[str, str, object]:
    """Return the method, target and body of a request for *action*."""
    method, path = action.route.split()
    target = re.sub(
        r"([\w-]+)/\{(\w+)\}",
        lambda match: f"{match[1]}/{quote(_draw_text(rng, f'{match[1]}/{match[2]}'))}",
        path,
    )
    target = re.sub(r"\{(\w+)\}", lambda match: _draw_text(rng, match[1]), target)
    place, body = path.rpartition("/")[2], action.options.get("body")
    if query := action.options.get("query"):
        options = _draw(rng, types.type_info(query), place, optional_share=0.05)
        texts = {key: str(v).lower() if isinstance(v, bool) else v for key, v in options.items()}
        target += f"?{urlencode(texts, doseq=True)}" * bool(texts)
    return method, target, body and _draw(rng, types.type_info(body), place)


def _draw_text(rng: Random, place: str) -> str:
    fitting = (words for end, words in WORDS.items() if re.search(rf"\b({end})$", place))
    return rng.choice(sorted(next(fitting, NAMES)))


def _is_drawn(kind: types.Type, field: types.Field) -> bool:
    """The rules expect a change with its request, so it gets no time to begin or to end."""
    return not issubclass(kind.cls, TimedOptions) or field.name not in ("at", "until", "duration_s")


def _draw(rng: Random, kind: types.Type, place: str, optional_share: float = 0.3) -> object:
    match kind:
        case types.Metadata():
            return _draw(rng, kind.type, place)
        case types.UnionType():
            kinds = [each for each in kind.types if not isinstance(each, types.NoneType)]
            return _draw(rng, rng.choice(kinds), place)
        case types.StructType() | types.DataclassType():
            tag = {kind.tag_field: kind.tag} if getattr(kind, "tag", None) else {}
            return tag | {
                each.encode_name: _draw(rng, each.type, f"{place}/{each.encode_name}")
                for each in kind.fields
                if each.required or (_is_drawn(kind, each) and rng.random() < optional_share)
            }
        case types.CollectionType():
            return [_draw(rng, kind.item_type, place) for _ in range(rng.choice((1, 1, 2)))]
        case types.TupleType():
            return [_draw(rng, each, place) for each in kind.item_types]
        case types.LiteralType():
            return rng.choice(kind.values)
        case types.DictType():
            return {}
        case types.BoolType():
            return rng.random() < 0.7
        case types.IntType() | types.FloatType():
            return rng.choice(NUMBERS)
        case types.RawType() | types.AnyType():
            return rng.choice((True, False, *NUMBERS, [], [names.UPSTREAM]))
        case _:
            return _draw_text(rng, place)
