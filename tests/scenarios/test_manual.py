"""The manual's links lead somewhere, and its commands work.

The `sh` blocks of a page run in order, in a network namespace, so that the documented ports are free. A comment before
a block changes that: `<!-- test: start -->` runs the block's broker in the background, `<!-- test: needs a broker -->`
starts one first, and `<!-- test: stop -->` stops it first. tools_doc.py, test_packages.py, test_python_package.py and
the library's tests run the examples of their own pages.
"""

import os
import re
import shutil
import subprocess
import sys
import urllib.parse
from pathlib import Path

import harness
import pytest

ROOT = Path(harness.ROOT)
PAGES = [ROOT / "README.md", ROOT / "bench/README.md", *sorted(ROOT.glob("docs/**/*.md"))]
PAGES += sorted(ROOT.glob("examples/*/*.md"))
NAMESPACE = ["unshare", "--map-root-user", "--net", "--pid", "--mount-proc", "--fork", "--kill-child"]
LOOPBACK_UP = 'import fcntl, socket, struct; fcntl.ioctl(socket.socket(), 0x8914, struct.pack("16sH22x", b"lo", 1))'
WAIT_FOR_BROKER = "broker=$!\nuntil [ -s ready ]; do kill -0 $broker; sleep 0.02; done\n"
# A background job truncates its output file at some later time, so the previous broker's line could still be there.
FORGET_BROKER = "rm -f ready\n"
START_BROKER = f"{FORGET_BROKER}cordwood --topic orders >ready &\n{WAIT_FOR_BROKER}"
STOP_BROKER = "kill $broker; wait $broker; broker=\n"


def prose(page):
    return re.sub(r"^ *```.*?^ *```", "", page.read_text(), flags=re.MULTILINE | re.DOTALL)


def anchors(page):
    """The anchors that GitHub gives to the headings."""
    found = []
    for heading in re.findall(r"^#+ (.*)", prose(page), re.MULTILINE):
        slug = re.sub(r"[^\w\- ]", "", re.sub(r"\]\([^)]*\)", "", heading).lower()).replace(" ", "-")
        found.append(slug)
    return {slug + (f"-{found[:i].count(slug)}" if slug in found[:i] else "") for i, slug in enumerate(found)}


def links(page):
    text = re.sub(r"`[^`\n]*`", "", prose(page))
    targets = re.findall(r"\]\(([^)\s]+)\)", text) + re.findall(r'src="([^"]+)"', text)
    return [urllib.parse.urlsplit(target) for target in targets if "://" not in target]


def broken_links(page):
    broken = []
    for link in links(page):
        target = page.parent / link.path if link.path else page
        if not target.exists() or (link.fragment and link.fragment not in anchors(target)):
            broken.append(link.geturl())
    return broken


def test_every_link_has_a_target():
    assert {str(page.relative_to(ROOT)): broken for page in PAGES if (broken := broken_links(page))} == {}


def test_broken_links_are_found(tmp_path):
    page = tmp_path / "page.md"
    page.write_text("# A `b`?\n[1](#a-b) [2](#c) [3](page.md#a-b) [4](missing.md) ![5](missing.png)\n")
    assert broken_links(page) == ["#c", "missing.md", "missing.png"]


def test_the_readme_links_to_every_page():
    linked = {(ROOT / link.path).resolve() for link in links(ROOT / "README.md")}
    assert {page.resolve() for page in ROOT.glob("docs/*.md")} - linked == set()


def script_of(page):
    script = "broker=\n"
    for directive, block in re.findall(r"(?:<!-- test: (.*?) -->\n)?```sh\n((?s:.*?))```", page.read_text()):
        if directive == "start":
            script += f"{FORGET_BROKER}{block.strip()} >ready &\n{WAIT_FOR_BROKER}"
            continue
        before = {"": "", "stop": STOP_BROKER, "needs a broker": START_BROKER}
        script += before[directive] + block
    return script + f'if [ -n "$broker" ]; then {STOP_BROKER}fi\n'


@pytest.mark.parametrize(
    ("page", "expected"),
    [
        ("README.md", ["hello\n", "greetings-0", "no corruption found"]),
        ("docs/guide/getting-started.md", ["1 pear\n", "CURRENT-OFFSET", "6 plums\n", "key=ada", "retention.ms"]),
        (
            "docs/guide/operations.md",
            ["Completed updating config for topic orders", "all match the manifest", "Restored"],
        ),
        (
            "docs/guide/security.md",
            ["hello\n", "Authorization failed", "config for broker 1", "iterations=8192", "=DENY"],
        ),
        ("docs/guide/troubleshooting.md", ["no corruption found", "9092", "orders-0"]),
    ],
)
def test_the_commands_of_a_page_work(page, expected, tmp_path):
    if subprocess.run([*NAMESPACE, "true"], capture_output=True, check=False).returncode != 0:
        pytest.skip("this machine does not allow namespaces")
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/cordwood").symlink_to(Path(harness.binary()).resolve())
    script = f"'{sys.executable}' -c '{LOOPBACK_UP}'\n{script_of(ROOT / page)}"
    done = subprocess.run(
        [*NAMESPACE, shutil.which("bash"), "-euxo", "pipefail", "-c", script],
        cwd=tmp_path,
        env={**os.environ, "PATH": f"{tmp_path}/bin:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        timeout=300,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert [text for text in expected if text not in done.stdout] == [], done.stdout
