"""Hooks for MkDocs, which make a site from Markdown that is written for a Git host.

A node serves the site from the folders that `dns_node.interfaces.http.page` has routes for, and
allows no inline scripts.
"""

import posixpath
import re
from collections.abc import Iterator
from hashlib import sha256
from pathlib import Path
from typing import Any

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[3]
DOCS = ROOT / "docs"
LINK = re.compile(r"(?<=\]\()(?!\w+:)[^)#\s]+")
"""The path in a relative link."""
UNUSED = re.compile(r"^assets/javascripts/lunr/|\.map$")
"""Files of the theme: the search in other languages, and source maps."""
ASSET_FOLDER = re.compile(r"\bassets/(?:(?:images|javascripts|stylesheets|workers)/)+")
UNSEARCHED = "---\nsearch: {exclude: true}\n---\n"


def on_config(config: MkDocsConfig) -> None:
    """Take the navigation from the headings and links of the manual's index."""
    config.nav = navigation((DOCS / "README.md").read_text("utf-8"))
    config.theme.static_templates.clear()  # Error page and sitemap need a public address.


def navigation(index: str) -> list[Any]:
    """Return a section for each heading of *index*, with the pages that are first linked there."""
    listed = set()

    def new_pages(text: str) -> list[Any]:
        linked = dict.fromkeys(source_uri((DOCS / link).resolve()) for link in LINK.findall(text))
        pages = [page for page in linked if page not in listed]
        listed.update(pages)
        return pages

    introduction, *parts = re.split(r"^(?=#{2,3} )", index, flags=re.MULTILINE)
    sections: list[Any] = [{"Contents": "README.md"}]
    for part in parts:
        level, title = part.partition("\n")[0].split(" ", 1)
        pages = new_pages(part)
        if level == "##":
            sections.append({title: pages})
            parent = pages
        else:
            parent.append({title: pages})
    return sections + new_pages(introduction)


def source_uri(path: Path) -> str:
    """Return the name by which MkDocs knows the file at *path*, which may be outside docs/."""
    if path.is_relative_to(DOCS):
        return path.relative_to(DOCS).as_posix()
    name = "-".join(path.relative_to(ROOT).parts).lstrip(".")
    return f"development/repository-{name}" + ("" if path.suffix == ".md" else ".txt")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Drop the unused files, move the others into the served folders, and add linked files."""
    for file in list(files):
        if UNUSED.search(file.src_uri):
            files.remove(file)
        elif file.src_uri.startswith(("assets/", "pictures/")):
            file.dest_uri = f"assets/{posixpath.basename(file.src_uri)}"
        elif "/" not in file.src_uri and file.src_uri != "README.md":
            file.dest_uri = f"reference/{file.dest_uri}"
    for page in files.documentation_pages():
        page.content_string = with_site_links(DOCS / page.src_uri)
    for path in linked_outside_docs():
        is_page = path.suffix == ".md"
        content = UNSEARCHED + with_site_links(path) if is_page else path.read_bytes()
        files.append(
            File.generated(
                config, source_uri(path), content=content, inclusion=InclusionLevel.NOT_IN_NAV
            )
        )
    return files


def linked_outside_docs() -> Iterator[Path]:
    """Yield the repository's files that a reader can reach from the manual by following links."""
    unread = sorted(DOCS.rglob("*.md"))
    seen = set()
    while unread:
        page = unread.pop()
        for link in LINK.findall(page.read_text("utf-8")):
            path = (page.parent / link).resolve()
            if path.is_file() and not path.is_relative_to(DOCS) and path not in seen:
                seen.add(path)
                yield path
                if path.suffix == ".md":
                    unread.append(path)


def with_site_links(page: Path) -> str:
    """Return the Markdown of *page*, with links that lead to the files' places in the site."""
    folder = posixpath.dirname(source_uri(page)) or "."

    def site_link(link: re.Match[str]) -> str:
        path = (page.parent / link[0]).resolve()
        return posixpath.relpath(source_uri(path), folder) if path.is_file() else link[0]

    return LINK.sub(site_link, page.read_text("utf-8"))


def on_page_content(html: str, **_: object) -> str:
    """Remove the backslash before a bar in a table's code, as Git hosts do."""
    return re.sub(r"<td.*?</td>", lambda cell: cell[0].replace("\\|", "|"), html)


def on_post_page(output: str, page: Page, config: MkDocsConfig) -> str:
    """Move the theme's inline scripts into files, and correct the addresses of its assets."""

    def script_file(script: re.Match[str]) -> str:
        name = f"assets/{sha256(script[1].encode()).hexdigest()[:8]}.js"
        Path(config.site_dir, name).write_text(script[1], "utf-8")
        return f'<script src="{"../" * page.url.count("/")}{name}"></script>'

    output = ASSET_FOLDER.sub("assets/", output)
    # The theme leaves this dialog without a name for screen readers.
    output = output.replace('class="md-search" ', 'class="md-search" aria-label="Search" ')
    return re.sub(r"<script>(.*?)</script>", script_file, output, flags=re.DOTALL)
