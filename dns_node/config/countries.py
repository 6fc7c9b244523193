"""Validation of country codes in the configuration."""

from typing import Any, Final

from dns_node.config.typed_values import ParseContext, Shape, shown_json

_CODES: Final = """
    AD AE AF AG AI AL AM AO AQ AR AS AT AU AW AX AZ BA BB BD BE BF BG BH BI BJ BL BM BN BO BQ BR
    BS BT BV BW BY BZ CA CC CD CF CG CH CI CK CL CM CN CO CR CU CV CW CX CY CZ DE DJ DK DM DO DZ
    EC EE EG EH ER ES ET FI FJ FK FM FO FR GA GB GD GE GF GG GH GI GL GM GN GP GQ GR GS GT GU GW
    GY HK HM HN HR HT HU ID IE IL IM IN IO IQ IR IS IT JE JM JO JP KE KG KH KI KM KN KP KR KW KY
    KZ LA LB LC LI LK LR LS LT LU LV LY MA MC MD ME MF MG MH MK ML MM MN MO MP MQ MR MS MT MU MV
    MW MX MY MZ NA NC NE NF NG NI NL NO NP NR NU NZ OM PA PE PF PG PH PK PL PM PN PR PS PT PW PY
    QA RE RO RS RU RW SA SB SC SD SE SG SH SI SJ SK SL SM SN SO SR SS ST SV SX SY SZ TC TD TF TG
    TH TJ TK TL TM TN TO TR TT TV TW TZ UA UG UM US UY UZ VA VC VE VG VI VN VU WF WS XK YE YT ZA
    ZM ZW
""".split()  # noqa: SIM905
"""ISO 3166-1, and XK, which geo databases use for Kosovo."""

_CORRECTIONS: Final = {
    "UK": "GB", "EN": "GB", "EL": "GR", "USA": "US", "FX": "FR", "TP": "TL", "ZR": "CD",
}  # fmt: skip
_CONTINENTS: Final = {"EU": "EU", "OC": "OC", "AN": "AN", "AP": "AS"}


def country() -> Shape:
    """Return the parser for a two-letter country code, as used in geo databases."""
    expected = 'the code of a country, like "NZ"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if value in _CODES:
            return value
        code = value.upper() if isinstance(value, str) else ""
        hint = "Write its two-letter code from ISO 3166-1."
        if code in _CONTINENTS:
            hint = f'For the continent, list "{_CONTINENTS[code]}" in continents.'
        elif code in _CODES or code in _CORRECTIONS:
            hint = f'Write "{_CORRECTIONS.get(code, code)}".'
        what = f"{shown_json(value)} is not the code of a country"
        if code != value or len(code) != 2 or not (code.isascii() and code.isalpha()):
            return reading.refuse(path, f"{what}.", hint)
        reading.warn(path, f"{what}, so it matches no client.", hint)
        return value

    return Shape(expected, read)
