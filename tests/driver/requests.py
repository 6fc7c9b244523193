"""Draws requests from the declared actions and console verbs, so that none has to be listed."""

import re
from functools import cache
from random import Random
from urllib.parse import quote, urlencode

import msgspec.inspect as types

from dns_node.config.shared_settings import LIVE
from dns_node.processes.node.features import FEATURES
from dns_node.service.actions.action import Action
from dns_node.service.actions.grammar import Form
from dns_node.service.features import declarations

ZONES = "example.com", "example.org", "shop.example"
NAMES = (*ZONES, "lab.example.com", *(f"www.{zone}" for zone in ZONES), "www.example.net")
ADDRESSES = "192.0.2.1", "192.0.2.2", "192.0.2.53", "192.0.2.20"
LAST_REVISION = "LAST_REVISION"
"""Stands for the cluster's revision when the request is sent."""

WORDS = {
    "settings/name": LIVE,
    "accounts/name|account": ("anna", "web"),
    "domain-sets/name": ("regional",),
    "members/id|leader/id": ("0", "1", "2"),
    "revision": (LAST_REVISION,),
    "zone": (ZONES[0], *ZONES),
    "view": ("kids",),
    "device": ("Tablet",),
    "type": ("A", "A", "A", "ANY", "TXT"),
    "networks": ("192.0.2.0/24", "10.0.0.0/8"),
    "rules": ("operator", "zone example.com"),
    "from|to": ("21:00", "07:00"),
    "add|remove": ("adguard", "tiktok", "example.net"),
    "address|addresses|records|members|upstreams|value": ADDRESSES,
    "file|text": ("$TTL 300\n@ SOA ns1.example.net. h 1 1h 1h 2w 60\n@ NS ns1.example.net.\n",),
}
"""Likely values of a text, by the end of its path in the request. Any other text is a name."""
NUMBERS = 1, 60, 600, 86_400
FAVOURED_SHARE = 0.7


def _by_feature(kind: type) -> list[tuple[str, object]]:
    return [(each.name, found) for each in FEATURES for found, _, _ in declarations([each], kind)]


@cache
def routes() -> list[tuple[str, Action]]:
    """Return the actions that have a route, except the one whose reply never ends."""
    return [each for each in _by_feature(Action) if each[1].route not in ("", "GET /v1/events")]


@cache
def forms() -> list[tuple[str, Form]]:
    """Return the forms of console verbs. Those without an example are other spellings."""
    return [each for each in _by_feature(Form) if each[1].examples]


class Requests(Random):
    """A generator that favours the changes of three features, so that these meet."""

    def __init__(self, seed: int):
        super().__init__(seed)
        writes = [(feature, form) for feature, form in forms() if form.is_write]
        features = [feature for feature, _ in self.sample(writes, 3)]
        self._forms = [each for each in writes if each[0] in features]
        changes = [each for each in routes() if not each[1].route.startswith("GET")]
        self._routes = [each for each in changes if each[0] in features] or changes

    def _choose(self, favoured: list, all_: list):
        return self.choice(favoured if self.random() < FAVOURED_SHARE else all_)[1]

    def line(self) -> str:
        """Return a variation of an example of a console verb."""
        form = self._choose(self._forms, forms())
        line = self.choice(form.examples).replace(ZONES[0], self.choice((ZONES[0], *ZONES)))
        if self.random() < 0.5:
            line = re.sub(r" (view=kids|device=Tablet)", "", line)
        if "force" in form.change_options and self.random() < 0.1:
            line += " force"
        return line

    def request(self) -> tuple[str, str, object]:
        """Return the method, target and body of an HTTP request."""
        return draw_request(self, self._choose(self._routes, routes()))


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
                if each.required or rng.random() < optional_share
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
            return rng.choice((True, False, *NUMBERS, [], [rng.choice(ADDRESSES)]))
        case _:
            return _draw_text(rng, place)
