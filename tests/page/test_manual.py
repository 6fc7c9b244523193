"""The manual as a site, which a node serves beside its web page."""

import html
import re
import subprocess
import urllib.error
import urllib.request

import pytest

from tests.end_to_end.cluster import ROOT
from tests.test_documents import anchors_of

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

SITE = ROOT / ".venv/manual-site"
PAGES = sorted((ROOT / "docs").glob("*/*.md"))
STRUCTURE = re.compile(r"<(/?(?:blockquote|code|em|h\d|li|ol|p|pre|strong|td|th|tr|ul))\b[^>]*>")


@pytest.fixture(scope="module")
def manual(cluster):
    """The address of the manual."""
    subprocess.run([ROOT / "scripts/build-manual", "--if-needed"], check=True)
    return f"http://127.0.0.1:{cluster[1][0]}/manual"


def get(address):
    with urllib.request.urlopen(address, timeout=60) as reply:
        return reply.read()


def article(manual, page):
    address = f"{manual}/{page.parent.name}/{page.stem}.html"
    return re.search(r"<article.*?>(.*)</article>", get(address).decode(), re.DOTALL)[1]


def words_and_structure(markup):
    markup = re.sub(r'<a class="headerlink".*?</a>|<!--.*?-->', "", markup, flags=re.DOTALL)
    return html.unescape(re.sub(r"<[^>]*>", "", STRUCTURE.sub(r" [\1] ", markup))).split()


def test_a_node_serves_every_file_of_the_site_and_no_other(manual):
    for path in filter(lambda path: path.is_file(), SITE.rglob("*")):
        assert get(f"{manual}/{path.relative_to(SITE)}") == path.read_bytes()
    for name in "missing.html", "..%2F..%2Fpage.js", "%00", "%7Bname%7D":
        with pytest.raises(urllib.error.HTTPError, match="404"):
            get(f"{manual}/guides/{name}")


def test_the_pages_have_the_text_structure_and_anchors_that_a_git_host_shows(manual):
    markdown_it = pytest.importorskip("markdown_it", reason="pip install markdown-it-py")
    git_host = markdown_it.MarkdownIt("commonmark").enable("table")
    for page in PAGES:
        shown, expected = article(manual, page), git_host.render(page.read_text())
        assert words_and_structure(shown) == words_and_structure(expected), page.name
        assert anchors_of(page) <= set(re.findall(r' id="([^"]+)"', shown)), page.name


def test_a_reader_searches_and_leaves_the_docs_folder_without_another_host(manual, browser):
    tab = browser.new_page()
    requested, faults = [], []
    tab.on("request", lambda request: requested.append(request.url))
    tab.on("pageerror", lambda error: faults.append(str(error)))
    tab.on("console", lambda message: message.type == "error" and faults.append(message.text))
    reply = tab.goto(f"{manual}/index.html")
    assert "script-src" not in reply.headers["content-security-policy"]  # So only own files run.

    tab.get_by_role("textbox", name="Search").press_sequentially("recursion_fallbacks_total")
    tab.locator('.md-search-result a[href*="reference/metrics.html"]').first.click()
    tab.wait_for_url("**/reference/metrics.html*")

    tab.goto(f"{manual}/development/releasing.html")
    tab.locator('article a[href$="#run-the-tests"]').click()
    tab.wait_for_selector("#run-the-tests")
    assert not faults
    assert all(address.startswith(manual) for address in requested)
    tab.close()


@pytest.mark.parametrize(("width_px", "colors"), [(1280, "light"), (390, "dark")])
def test_axe_finds_nothing(manual, person, width_px, colors):
    person.page.set_viewport_size({"width": width_px, "height": 800})
    person.page.emulate_media(color_scheme=colors)
    for name in ("index", "guides/install", "reference/metrics"):
        person.page.goto(f"{manual}/{name}.html")
        assert not person.find_barriers(), name
