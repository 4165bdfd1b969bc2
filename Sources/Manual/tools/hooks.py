"""Makes a site of pages that are written to be read in the repository. MkDocs calls `on_…`."""

import html
import json
import logging
import os
import re
from importlib import metadata
from pathlib import Path
from typing import Any

MANUAL = Path(__file__).resolve().parents[1]
ROOT = MANUAL.parents[1]
# The repository's README is a page of the site too.
OVERVIEW = "start/Overview.md"
LINK = re.compile(r"\[((?:[^\[\]]|\[[^\]]*\])*)\]\(([^)\s]+)\)")
FENCE = re.compile(r"(^ *```.*?^ *```$)", re.MULTILINE | re.DOTALL)
ITEM = re.compile(r" *(?:[-*]|\d+\.) ")

log = logging.getLogger("mkdocs.hooks")
Menu = list[Any]


def shop_menu(index: str) -> Menu:
    folder = (MANUAL / index).parent
    names = dict.fromkeys(re.findall(r"\]\((\w+\.md)\)", (MANUAL / index).read_text("utf-8")))
    return [index, *(str((folder / name).relative_to(MANUAL)) for name in names)]


def on_config(config: Any) -> None:
    """Makes the menu from the first page's lists: a tab for each heading."""
    lists = (MANUAL / "README.md").read_text("utf-8").partition("## All pages")[2]
    tabs: dict[str, Menu] = {}
    for section in lists.split("\n### ")[1:]:
        title, *items = section.split("\n- ")
        tab = tabs[title.strip()] = []
        for item in items:
            pages = [{text: shop_menu(path) if path.endswith("README.md") else path}
                     for text, path in LINK.findall(item)]
            group = re.match(r"\*\*(.*?)[:：]\*\*", item)
            tab += [{group[1]: pages}] if group else pages
    tabs["Start"][:0] = ["README.md", {"Overview and tour": OVERVIEW}]
    config.nav = [{title: tab} for title, tab in tabs.items()]


def linked_file(source: Path, link: str) -> Path:
    return Path(os.path.normpath(source.parent / link.partition("#")[0]))


def place_in_site(file: Path) -> str | None:
    """None for folders, code and contributors' notes, which stay in the repository."""
    if file == ROOT / "README.md":
        return OVERVIEW
    if file.is_relative_to(MANUAL):
        return str(file.relative_to(MANUAL))
    if file.is_file() and file.suffix not in (".md", ".swift"):
        # With this suffix, a browser shows the file instead of saving it.
        return f"files/{file.relative_to(ROOT)}" + ("" if file.suffix == ".svg" else ".txt")
    return None


def on_files(files: Any, config: Any) -> None:
    """Adds the README, the examples that pages link to, and the theme's licence."""
    generated = type(next(iter(files))).generated
    for page in [ROOT / "README.md", *sorted(MANUAL.rglob("*.md"))]:
        for _, link in LINK.findall(page.read_text("utf-8")):
            file = linked_file(page, link)
            place = place_in_site(file)
            if place and file.is_file() and place not in files.src_uris \
                    and not file.is_relative_to(MANUAL):
                files.append(generated(config, place, content=file.read_bytes()))
    licence = next(file for file in metadata.files("mkdocs-material") or []
                   if file.name == "LICENSE")
    files.append(generated(config, "assets/LICENSE.txt", content=licence.read_text()))


def with_deep_lists(markdown: str) -> str:
    """Python-Markdown needs four spaces for an item's blocks, and a blank line after them."""
    lines: list[str] = []
    depth, has_blocks, is_code = 0, False, False
    for line in markdown.split("\n"):
        is_indented = line.startswith(" ")
        if not is_code and line and not is_indented:
            item = ITEM.match(line)
            if item and lines and lines[-1] and (has_blocks or not depth):
                lines.append("")
            depth, has_blocks = item.end() if item else 0, False
        elif depth and is_indented:
            is_nested = not is_code and ITEM.match(line)
            has_blocks = has_blocks or not lines[-1] or "```" in line or bool(is_nested)
            line = "    " + line[depth:] if line[:depth].isspace() else line
        is_code ^= line.lstrip().startswith("```")
        lines.append(line)
    return "\n".join(lines)


def on_page_markdown(markdown: str, page: Any, **_: Any) -> str:
    own = page.file.src_uri
    source = ROOT / "README.md" if own == OVERVIEW else MANUAL / own

    def address(link: str) -> str | None:
        if "://" in link or link.startswith("#"):
            return link
        file = linked_file(source, link)
        if not file.exists():
            log.warning("%s links to %s, which does not exist", own, link)
        place = place_in_site(file)
        return place and os.path.relpath(place, Path(own).parent) + "".join(link.partition("#")[1:])

    def relink(found: re.Match[str]) -> str:
        if target := address(found[2]):
            return f"[{found[1]}]({target})"
        path = linked_file(source, found[2]).relative_to(ROOT)
        return f"{found[1]} (`{path}`)"

    def adapt(prose: str) -> str:
        prose = LINK.sub(relink, prose)
        prose = re.sub(r'(?<=<img src=")[^"]+', lambda found: address(found[0]) or "", prose)
        # Only GitHub needs, and removes, a backslash before a bar in a table's code.
        return re.sub(r"`[^`\n]*`", lambda code: code[0].replace("\\|", "|"), prose)

    parts = FENCE.split(markdown)
    parts[::2] = map(adapt, parts[::2])
    return with_deep_lists("".join(parts))


def on_page_content(content: str, **_: Any) -> str:
    """Lets the button of a shell session copy its commands, without prompts and output."""
    def with_commands(block: re.Match[str]) -> str:
        lines = html.unescape(re.sub(r"<[^>]*>", "", block[1])).splitlines()
        if not lines or not lines[0].startswith("$ "):
            return block[0]
        commands = "\n".join(line[2:] for line in lines if line[:2] in ("$ ", "> ", ">"))
        return f'<code data-copy="{html.escape(commands)}">{block[1]}</code></pre>'

    return re.sub(r"(?<=<pre><span></span>)<code>(.*?)</code></pre>", with_commands, content,
                  flags=re.DOTALL)


def on_post_page(output: str, page: Any, **_: Any) -> str:
    """Browsers choose the shapes of Han characters by the page's language."""
    if page.file.src_uri.endswith("Chinese.md"):
        return output.replace('<html lang="en"', '<html lang="zh-Hans"', 1)
    return output


def on_post_build(config: Any) -> None:
    """Makes a flag one word of the search's index, and ranks the page of error codes first."""
    file = Path(config.site_dir, "search/search_index.json")
    index = json.loads(file.read_text("utf-8"))
    for section in index["docs"]:
        if section["location"] == "reference/Errors.html#errors-of-commands":
            section["tags"] = sorted(set(re.findall(r"<code>-([A-Z]+)", section["text"])))
        # The search splits words at "-", but not at a non-breaking hyphen. See site.js.
        for field in ("title", "text"):
            section[field] = re.sub(r"(?i)(?<=[a-z])-(?=[a-z])", "\u2011", section[field])
    file.write_text(json.dumps(index, separators=(",", ":")), "utf-8")
