"""Figures of the web page in a real browser.

Size of its files, time until it shows something, and time per frame while long lists are scrolled.
"""

import argparse
import gzip
import statistics
from typing import Any

from scripts.benchmarks.machine import HOME
from scripts.lib.page_cluster import BIG, PageCluster, browser

PAINTS = 15
SCROLL = """
async ([seconds, step]) => {
    const list = document.querySelector(".list, .grid");
    const times = [];
    const end = performance.now() + seconds * 1000;
    let before = await new Promise(requestAnimationFrame);
    while (performance.now() < end) {
        list.scrollTop += step;
        const now = await new Promise(requestAnimationFrame);
        times.push(now - before);
        before = now;
    }
    return {times, rows: Math.round(list.scrollTop / 36)};
}
"""
STEP_PX = 300
"""So far the list moves with each frame: eight rows."""


def sizes() -> list[tuple[str, str]]:
    """Return how large the files are when they are compressed."""
    names = ("page.js", "style.css")
    octets = [len(gzip.compress((HOME / "dns_node/page" / name).read_bytes())) for name in names]
    return [(name, f"{size / 1000:.1f} kB") for name, size in zip(names, octets, strict=True)]


def first_paint_ms(chromium: Any, state: Any, address: str) -> float:
    """Return when a browser that has never seen *address* shows something of it."""
    context = chromium.new_context(storage_state=state)
    page = context.new_page()
    page.goto(address)
    found = page.evaluate(
        "new Promise((done) => new PerformanceObserver((list) => done(list.getEntries().at(-1)"
        ".startTime)).observe({type: 'paint', buffered: true}))"
    )
    context.close()
    return float(found)


def renderer_s(chromium: Any) -> float:
    """Return the processor time that the pages have taken, without the drawing itself."""
    found = chromium.new_browser_cdp_session().send("SystemInfo.getProcessInfo")["processInfo"]
    return float(sum(each["cpuTime"] for each in found if each["type"] == "renderer"))


def scroll(chromium: Any, page: Any, address: str, seconds: float) -> str:
    """Return what a frame costs while the list at *address* moves: on a busy machine, times between
    frames say more about the other programs."""
    page.goto(address)
    page.wait_for_selector(".list .row, .record-row")
    before_s = renderer_s(chromium)
    found = page.evaluate(SCROLL, [seconds, STEP_PX])
    times_ms = sorted(found["times"])
    cost_ms = 1000 * (renderer_s(chromium) - before_s) / len(times_ms)
    median_ms = statistics.median(times_ms)
    return (f"{found['rows']:,} rows; per frame {cost_ms:.1f} ms of processor time, "
            f"{median_ms:.1f} ms in all")  # fmt: skip


def measure(link: str, seconds: float) -> list[tuple[str, str]]:
    """Return all figures."""
    base = link.partition("#")[0]
    with browser() as chromium:
        context = chromium.new_context()
        page = context.new_page()
        page.goto(link)
        page.get_by_role("button", name="Log in as").click()
        page.wait_for_selector(".bar nav")
        state = context.storage_state()
        # In turn: other programs on this machine slow both down alike.
        addresses = (base, f"{base}health/live")
        paints_ms = [
            [first_paint_ms(chromium, state, each) for each in addresses] for _ in range(PAINTS)
        ]
        page_ms, word_ms = zip(*paints_ms, strict=True)
        return [
            *sizes(),
            ("first paint", _from_best(page_ms)),
            ("  of one word", _from_best(word_ms)),
            ("scrolling all zones", scroll(chromium, page, f"{base}#/zones", seconds)),
            ("scrolling a large zone", scroll(chromium, page, f"{base}#/zones/{BIG}.", seconds)),
        ]


def _from_best(times_ms: tuple[float, ...]) -> str:
    return f"{min(times_ms):.0f} ms at best, {statistics.median(times_ms):.0f} ms usually"


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--zones", type=int, default=100_000, help="how many the list has")
    parser.add_argument("--records", type=int, default=100_000, help="of the largest zone")
    parser.add_argument("--seconds", type=float, default=20.0, help="how long to scroll each list")
    parser.add_argument("--link", help="a link from LOGIN, instead of a cluster of its own")
    options = parser.parse_args(arguments)
    cluster = None if options.link else PageCluster(options.zones, options.records)
    try:
        for name, figure in measure(options.link or cluster.link(), options.seconds):
            print(f"{name:24} {figure}")
    finally:
        if cluster is not None:
            cluster.stop()
