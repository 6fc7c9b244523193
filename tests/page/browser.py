"""People at the web page: a browser that counts clicks."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.end_to_end.cluster import Cluster

CHROMIUM = {
    "executable_path": "/usr/bin/chromium-headless-shell",
    "args": [
        "--no-sandbox", "--disable-background-networking", "--disable-component-update",
        "--disable-sync", "--disable-gpu", "--disable-software-rasterizer",
    ],
}  # fmt: skip
"""How the system's Chromium is started: also as root, and asking for nothing by itself.  The
headless shell opens a tab in a third of the time that the whole browser needs."""

Ask = Callable[..., Any]
"""Sends an HTTP request: method, path and body."""


class Person:
    """Somebody with a browser of their own, who has logged in at node *n* by a link: as the
    administrator, or with another *account*."""

    def __init__(
        self,
        browser: Any,
        cluster: Cluster,
        ports: list[int],
        n: int = 0,
        account: str = "",
        **context: Any,
    ):
        self.cluster, self.base = cluster, f"http://127.0.0.1:{ports[n]}"
        self.node, self.account = n, account
        # axe is put into the page, which its rules for content would forbid.
        self.context = browser.new_context(bypass_csp=True, **context)
        self.clicks = 0
        self.faults: list[str] = []
        self.page = self._open_tab()
        self._viewport = self.page.viewport_size
        self.log_in()

    def _open_tab(self) -> Any:
        page = self.context.new_page()
        page.set_default_timeout(20_000)
        page.on("pageerror", lambda error: self.faults.append(str(error)))
        return page

    def start_afresh(self) -> None:
        """Unload the page, and forget pending changes, intercepted requests, clicks and faults.

        The tab is kept, since a new one needs a new process, which compiles all scripts again.
        """
        if self.page.is_closed():
            self.page = self._open_tab()
        self.page.goto(f"{self.base}/health/write")  # It has the page's origin, and no scripts.
        self.page.unroute_all(behavior="ignoreErrors")
        self.page.evaluate("sessionStorage.clear()")
        self.page.mouse.move(0, 0)  # Elsewhere, it may choose a bar of a chart.
        if self.page.viewport_size != self._viewport:
            self.page.set_viewport_size(self._viewport)
        self.clicks, self.faults = 0, []

    def forget_session(self) -> None:
        """Delete the cookies and all else that the page keeps between visits."""
        self.context.clear_cookies()
        self.page.evaluate("localStorage.clear()")

    def log_in(self) -> None:
        """Open the link that LOGIN prints."""
        words = [self.account] if self.account else []
        self.page.goto(self.cluster.done(self.node, "LOGIN", *words).lines[0])
        self.page.get_by_role("button", name=f"Log in as {self.account or 'admin'}").click()
        self.page.wait_for_selector(".bar nav")

    def open(self, *parts: str) -> None:
        """Go to a screen."""
        self.page.goto(f"{self.base}/#/{'/'.join(parts)}")

    def click(self, what: Any) -> None:
        """Click at a locator, or at the button or link with this text."""
        self.clicks += 1
        if isinstance(what, str):
            buttons = self.page.get_by_role("button", name=what, exact=True)
            what = buttons.or_(self.page.get_by_role("link", name=what, exact=True)).first
        what.click()

    def choose(self, action: str, row: Any) -> None:
        """Choose an action from the menu of a row, which is a locator or the row's label."""
        if isinstance(row, str):
            self.click(f"Actions for {row}")
        else:
            self.click(row.get_by_role("button", name="Actions for"))
        self.click(self.page.get_by_role("menuitem", name=action, exact=True))

    def upload_list(self, name: str, text: bytes) -> None:
        """Add a block list from a file."""
        self.click("Add list")
        self.click(self.page.get_by_role("radio", name="File"))
        file = {"name": name, "mimeType": "text/plain", "buffer": text}
        self.page.get_by_label("Choose a file").set_input_files(file)
        self.click("Save")

    def answer(self, *, is_meant: bool = True) -> str:
        """Answer the question that the page asks; return its text."""
        answers = self.page.locator("dialog:has(.answers)")
        text: str = answers.inner_text()
        self.click(answers.locator(".answers button").nth(0 if is_meant else 1))
        answers.wait_for(state="detached")
        return text

    def row(self, name: str, rrtype: str) -> Any:
        """Return the row of the records of one type at a name."""
        rows = self.page.locator(".record-row", has=self.page.get_by_text(rrtype, exact=True))
        return rows.filter(has=self.page.get_by_text(name, exact=True)).first

    def edit(self, name: str, rrtype: str = "A") -> Any:
        """Open the editor of a row, and return it."""
        self.click(self.row(name, rrtype).locator(".name"))
        editor = self.page.locator(".editor")
        editor.locator(":focus").wait_for()
        return editor

    def add(self, name: str, value: str, rrtype: str = "A", ttl: str = "") -> None:
        """Enter a record into the add row.  The node may not have read it yet on return."""
        row = self.page.locator(".add")
        row.locator("[name=type]").select_option(rrtype)
        for field, text in {"name": name, "value": value, "ttl": ttl}.items():
            row.locator(f"[name={field}]").fill(text)
        self.click("Add record")

    def paste(self, field: Any, text: str) -> None:
        """Paste *text* from the clipboard into a field."""
        self.context.grant_permissions(["clipboard-read", "clipboard-write"])
        self.page.evaluate("text => navigator.clipboard.writeText(text)", text)
        field.press("Control+v")

    def publish(self) -> str:
        """Publish the pending changes; return what the page then says."""
        self.click("Publish")
        return self.wait_live()

    def wait_focus(self, selector: str) -> None:
        """Wait until an element that matches *selector* has the focus."""
        self.page.wait_for_function("it => document.activeElement.matches(it)", arg=selector)

    def wait_live(self) -> str:
        """Wait until the page says where the published change is live; return that.  Warnings
        are accepted on the way."""
        self.page.wait_for_selector(".tray.result, dialog[aria-label*=warnings]")
        if self.page.locator("dialog[aria-label*=warnings]").count():
            self.answer()
        self.page.wait_for_selector(".tray.result")
        text: str = self.page.locator(".tray.result").inner_text()
        return text

    def wait_loaded(self) -> None:
        """Wait until the screen has its contents."""
        self.page.wait_for_function(
            "document.querySelector('main')?.innerText"
            " && !document.body.innerText.includes('Loading')"
        )

    def find_barriers(self, *rules: str) -> list[str]:
        """Return what axe finds on the screen, with all its rules or only with *rules*."""
        import axe_playwright_python

        axe = Path(axe_playwright_python.__file__).with_name("axe.min.js")
        if not self.page.evaluate("'axe' in window"):
            self.page.add_script_tag(path=str(axe))
        options = {"resultTypes": ["violations"]} | ({"runOnly": list(rules)} if rules else {})
        found = self.page.evaluate("async it => (await axe.run(document, it)).violations", options)
        return [f"{each['id']}: {each['nodes'][0]['html'][:160]}" for each in found]
