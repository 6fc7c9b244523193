"""The names of search engines, and the names of the servers on which they filter their results."""

from collections.abc import Iterator
from typing import Final

_GOOGLE_SUFFIXES: Final = """
    com ad ae com.af com.ag com.ai al am co.ao com.ar as at com.au az ba com.bd be bf bg com.bh bi
    bj com.bn com.bo com.br bs bt co.bw by com.bz ca cat cd cf cg ch ci co.ck cl cm cn com.co co.cr
    com.cu cv com.cy cz de dj dk dm com.do dz com.ec ee com.eg es com.et fi com.fj fm fr ga ge gg
    com.gh com.gi gl gm gp gr com.gt gy com.hk hn hr ht hu co.id ie co.il im co.in iq is it je
    com.jm jo co.jp co.ke com.kh ki kg co.kr com.kw kz la com.lb li lk co.ls lt lu lv com.ly co.ma
    md me mg mk ml com.mm mn ms com.mt mu mv mw com.mx com.my co.mz com.na com.nf com.ng com.ni ne
    nl no com.np nr nu co.nz com.om com.pa com.pe com.pg com.ph com.pk pl pn com.pr ps pt com.py
    com.qa ro rs ru rw com.sa com.sb sc se com.sg sh si sk com.sl sn so sm sr st com.sv td tg co.th
    com.tj tk tl tm tn to com.tr tt com.tw co.tz com.ua co.ug co.uk com.uy co.uz com.vc co.ve vg
    co.vi com.vn vu ws co.za co.zm co.zw
"""
"""Google publishes its domains at https://www.google.com/supported_domains."""

_YANDEX_SUFFIXES: Final = "az by co.il com com.am com.ge com.tr ee eu fr kz lt lv md ru tj tm uz"
_YANDEX: Final = ("ya.ru", *(f"yandex.{suffix}" for suffix in _YANDEX_SUFFIXES.split()))

_NAMES_BY_TARGET: Final = {
    "forcesafesearch.google.com": [f"www.google.{suffix}" for suffix in _GOOGLE_SUFFIXES.split()],
    "restrictmoderate.youtube.com": [
        "www.youtube.com",
        "m.youtube.com",
        "youtubei.googleapis.com",
        "youtube.googleapis.com",
        "www.youtube-nocookie.com",
    ],
    "strict.bing.com": ["www.bing.com", "edgeservices.bing.com"],
    "safe.duckduckgo.com": ["duckduckgo.com", "www.duckduckgo.com", "start.duckduckgo.com"],
    "forcesafe.search.brave.com": ["search.brave.com"],
    "strict-safe-search.ecosia.org": ["www.ecosia.org"],
    "safesearch.pixabay.com": ["pixabay.com"],
    "safeapi.qwant.com": ["api.qwant.com"],
    "safe.startpage.com": ["startpage.com", "www.startpage.com"],
    "familysearch.yandex.ru": [*_YANDEX, *(f"www.{name}" for name in _YANDEX)],
}
YOUTUBE_NAMES: Final = tuple(_NAMES_BY_TARGET["restrictmoderate.youtube.com"])


def safe_search_aliases() -> Iterator[tuple[str, str]]:
    """Yield each name of a search engine with the name of its filtering server."""
    for target, names in _NAMES_BY_TARGET.items():
        for name in names:
            yield name, target
