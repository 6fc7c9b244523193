"""Pictures of the web page with real data; ``scripts/screenshots`` takes them.

Each screen is taken at 1280 and 390 pixels, light and dark, on clusters with no, little and much
data.  With ``--link`` they show a cluster that is running already.  Screens that are wider than
the window and errors of the page are reported, and make the command fail.
"""

import argparse
import socket
import sys
from base64 import b64decode
from pathlib import Path
from typing import Any

from scripts.lib.page_cluster import PageCluster, browser

ZONE = "zones/bakery-north.example."
SIGNED = "bakery-south.example"
SCREENS = {
    "home": "home", "zones": "zones", "new-zone": "zones", "search": "zones", "zone": ZONE,
    "secondary": "zones", "replace": "zones", "editor": ZONE, "soa": ZONE, "adding": ZONE,
    "paste": ZONE, "text": f"{ZONE}/text", "history": f"{ZONE}/history",
    "past": f"{ZONE}/history/2", "unsigned": f"{ZONE}/dnssec", "dnssec": f"zones/{SIGNED}./dnssec",
    "zone-settings": f"{ZONE}/settings", "views": "views", "pools": "pools",
    "activity": "activity", "queries": "activity/queries", "query": "activity/queries",
    "resolver": "resolver", "cluster": "cluster", "access": "access", "new-account": "access",
    "blocking": "blocking", "device": "blocking?device=Tablet",
    "add-site": "blocking", "add-list": "blocking", "list-file": "blocking", "record-menu": ZONE,
    "add-route": "resolver", "add-local-name": "resolver", "add-secondary": "cluster",
    "new-view": "views",
    "new-node": "cluster", "import": "zones", "pending": ZONE, "settings": "settings", "login": "",
}  # fmt: skip
ENTRIES = (
    "DEVICE add Tablet 192.0.2.20",
    "BLOCKING schedule add 21:00-07:00 sun-thu all device=Tablet",
    "BLOCK add games.example",
    "ALLOW add school.example device=Tablet",
    "ALLOW add shop.example",
    "LOCAL add nas.lan 192.0.2.9",
    "LOCAL add printer.lan 192.0.2.10",
    "ROUTE add corp.example {server}",
    "ROUTE add lab.example {server}",
    "SETTINGS transfers.notify add {server}",
)
LOOKS: dict[str, dict[str, Any]] = {
    "1280": {"viewport": {"width": 1280, "height": 800}},
    "1000": {"viewport": {"width": 1000, "height": 700}},
    "390": {"viewport": {"width": 390, "height": 844}, "is_mobile": True},
    "320": {"viewport": {"width": 320, "height": 568}, "is_mobile": True},
    "zoom": {"viewport": {"width": 640, "height": 400}, "device_scale_factor": 2},
    "docs": {"viewport": {"width": 1280, "height": 760}},
}
DATA = {"none": (0, 0), "little": (2, 5), "much": (600, 1000)}
"""How many zones there are, and how many records the largest one has."""
SETTLED = (
    "() => document.querySelector('main')?.innerText"
    " && !document.querySelector('main').innerText.includes('Loading')"
)
HIDDEN = """() => {
    const boxes = [...document.querySelectorAll("html, main, .screen > .scroll, dialog")];
    return [Math.max(...boxes.map((box) => box.scrollWidth - box.clientWidth)),
            Math.max(...boxes.map((box) => box.scrollHeight - box.clientHeight))];
}"""
"""How many pixels are out of sight, to the right and below."""
HEIGHT_MAX_PX = 2400
HOME_HEIGHT_PX = 1010
"""The height at which Home shows its first chart."""


def prepare(page: Any, screen: str) -> None:
    """Open what *screen* shows in front of its address.  Nothing is published."""
    match screen:
        case "new-zone" | "new-account" | "new-node" | "new-view":
            page.locator(".screen > header > .main").click()
        case "search":
            page.keyboard.press("/")
            page.locator("dialog .big").fill("bakery-north")
        case "secondary":
            prepare(page, "new-zone")
            page.get_by_label("Secondary").check()
            page.get_by_label("TSIG key").select_option(" new")
        case "replace":
            page.keyboard.press("/")
            page.locator("dialog .big").fill("192.0.2.45")
            page.locator("dialog h3 input").check()
            page.locator("dialog [name=value]").fill("192.0.2.46")
        case "import":
            page.get_by_role("button", name="Import").click()
        case "pending":
            prepare(page, "editor")
            page.keyboard.press("Enter")
            page.locator(".editor").wait_for(state="detached")
            page.locator(".tray [aria-expanded]").click()
        case "editor":
            page.locator(".record-row", has_text="192.0.2.45").click()
            page.get_by_label("IPv4 address").fill("192.0.2.46")
        case "soa":
            page.locator(".record-row .type", has_text="SOA").click()
        case "record-menu":
            page.get_by_role("button", name="Actions for @ MX").click()
        case "add-site" | "add-list" | "add-route" | "add-local-name" | "add-secondary":
            page.get_by_role("button", name=screen.replace("-", " ")).click()
        case "list-file":
            prepare(page, "add-list")
            page.get_by_role("radio", name="File").check()
        case "adding":
            page.get_by_placeholder("New name").focus()
            page.keyboard.type("typo\n192.0.2.300\nbücher\n192.0.2.47\n")
        case "paste":
            page.get_by_role("button", name="Paste lines").click()
            lines = "_dmarc\tTXT\tv=DMARC1; p=reject\nshop 300 CNAME web.eu\nmail A 192.0.2"
            page.locator("dialog textarea").fill(lines)
        case "query":
            page.locator(".query-row", has_text="ads.shop").first.click()
            page.wait_for_function(SETTLED)
        case "login":
            page.context.clear_cookies()
            page.reload()
            page.wait_for_selector(".login")


def take(link: str, folder: Path, looks: list[str], screens: list[str]) -> list[str]:
    """Take the pictures into *folder*, named by screen, look and colours; return the flaws."""
    folder.mkdir(parents=True, exist_ok=True)
    flaws: list[str] = []
    with browser() as chromium:
        page = chromium.new_page()
        page.goto(link)
        page.get_by_role("button", name="Log in as").click()
        page.wait_for_selector(".bar nav")
        state = page.context.storage_state()
        page.close()
        for look in looks:
            for screen in screens:
                page = chromium.new_page(storage_state=state, **LOOKS[look])
                page.on("pageerror", lambda error, at=screen: flaws.append(f"{at}: {error}"))
                page.goto(f"{link.partition('#')[0]}#/{SCREENS[screen]}")
                page.wait_for_function(SETTLED)
                prepare(page, screen)
                page.wait_for_timeout(600)
                if beyond_px := page.evaluate(HIDDEN)[0]:
                    flaws.append(f"{screen} at {look}: {beyond_px} pixels too wide")
                if look == "docs":
                    save_small(page, folder / f"{screen}.webp")
                else:
                    save_whole(page, folder / f"{screen}-{look}")
                page.close()
    return flaws


def save_whole(page: Any, stem: Path) -> None:
    """Save a light and a dark picture, in a window that is high enough for the screen."""
    size = page.viewport_size
    height_px = min(HEIGHT_MAX_PX, size["height"] + page.evaluate(HIDDEN)[1])
    page.set_viewport_size({**size, "height": height_px})
    for colors in ("light", "dark"):
        page.emulate_media(color_scheme=colors)
        page.screenshot(path=f"{stem}-{colors}.png")


def save_small(page: Any, path: Path) -> None:
    """Save a picture that takes little room in the repository."""
    if path.stem == "home":
        page.set_viewport_size({**page.viewport_size, "height": HOME_HEIGHT_PX})
    wanted = {"format": "webp", "quality": 80}
    found = page.context.new_cdp_session(page).send("Page.captureScreenshot", wanted)
    path.write_bytes(b64decode(found["data"]))


def take_with(data: str, folder: Path, looks: list[str], screens: list[str]) -> list[str]:
    """Take the pictures of a new cluster with so much *data*; return the flaws."""
    zones, records = DATA[data]
    in_zones = {each for each in SCREENS if SCREENS[each].startswith("zones/")}
    needing_data = {"query", "replace", "device", *in_zones}
    there = [each for each in screens if zones or each not in needing_data]
    cluster = PageCluster(zones, records, has_past=data == "much")
    silent = socket.socket(type=socket.SOCK_DGRAM)
    try:
        silent.bind(("127.0.0.1", 0))
        server = f"127.0.0.1:{silent.getsockname()[1]}"
        if zones:
            cluster.sign(SIGNED)
        if zones and "docs" not in looks:  # A bedtime would push the chart out of the picture.
            cluster.run(*(line.format(server=server) for line in ENTRIES))
        if data == "much":
            cluster.add_views_and_pool()
        return [f"{data}/{flaw}" for flaw in take(cluster.link(), folder / data, looks, there)]
    finally:
        silent.close()
        cluster.stop()


def main() -> int:
    """Run the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="where to put the pictures")
    parser.add_argument("--link", help="a link from LOGIN, instead of clusters of its own")
    parser.add_argument("--data", nargs="+", choices=DATA, default=list(DATA))
    parser.add_argument("--looks", nargs="+", choices=LOOKS, default=["1280", "390"])
    parser.add_argument("--screens", nargs="+", choices=SCREENS, default=list(SCREENS))
    options = parser.parse_args()
    if options.link:
        # That screen makes a token for joining the cluster.
        screens = [each for each in options.screens if each != "new-node"]
        flaws = take(options.link, options.folder, options.looks, screens)
    else:
        wanted = options.folder, options.looks, options.screens
        flaws = [flaw for data in options.data for flaw in take_with(data, *wanted)]
    print("\n".join([*flaws, f"the pictures are in {options.folder}"]))
    return 1 if flaws else 0


if __name__ == "__main__":
    sys.exit(main())
