"""Collects the licence notices of the third-party code in a package, from the Debian and npm packages that hold it."""

import json
import re
from collections import defaultdict
from pathlib import Path

from common import SOURCE, PackagingError

FILE_NAME = "THIRD-PARTY-NOTICES.txt"
WEB = SOURCE / "web"
COMMON_LICENSES = Path("/usr/share/common-licenses")
# The package in `from "name/path"`, `import "name"` or `import("name")`, at the start of a line or after code.
IMPORT = re.compile(r"""(?m)^[^*/\n]*\b(?:from |import |import\()['"]((?:@[\w.-]+/)?\w[\w.-]*)[/'"]""")

# Maps the title of a notice to its text.
Notices = dict[str, str]


def of_debian_packages(packages: list[str], root: Path = Path("/")) -> Notices:
    notices = {}
    for package in packages:
        file = root / "usr/share/doc" / package / "copyright"
        if not file.is_file():
            raise PackagingError(f"{file} is missing; run: apt-get install --reinstall {package}")
        notices[f"{package} (Debian)"] = file.read_text(errors="replace")
    return notices


def of_page() -> Notices:
    """Returns the notices of the npm packages that the inspector's page imports, directly or through each other."""
    sources = [file for file in (WEB / "src").rglob("*") if file.suffix in (".ts", ".svelte")]
    sources = [file for file in sources if ".test." not in file.name]
    pending = _imported(sources, WEB)
    if any("import(" in file.read_text() for file in sources):
        pending.add("vite")  # It adds its module loader to a page with dynamic imports.
    notices: Notices = {}
    seen = set()
    while pending:
        name = pending.pop()
        seen.add(name)
        folder = WEB / "node_modules" / name
        licences = sorted(file for file in folder.glob("*") if re.match(r"licen[cs]e|notice", file.name, re.IGNORECASE))
        if not licences:
            raise PackagingError(f"the page bundles {name}, but {folder} has no licence file; run `npm ci` in web/")
        version = json.loads((folder / "package.json").read_text())["version"]
        notices[f"{name} {version} (npm)"] = "\n".join(file.read_text() for file in licences)
        if name != "vite":
            # Svelte's package also holds its compiler and its server-side renderer, which are not in the page.
            scripts = [f for f in folder.rglob("*.js") if not {"compiler", "server"} & set(f.relative_to(folder).parts)]
            pending |= _imported(scripts, folder) - seen
    return notices


def _imported(files: list[Path], package: Path) -> set[str]:
    """Returns those dependencies of an npm package that the files import."""
    declared = json.loads((package / "package.json").read_text()).get("dependencies", {})
    return {name for file in files for name in IMPORT.findall(file.read_text()) if name in declared}


def to_text(introduction: str, notices: Notices) -> str:
    """Joins the notices. Identical ones appear once, and the standard licences that they refer to are appended."""
    titles_by_text = defaultdict(list)
    for title, text in sorted(notices.items()):
        titles_by_text[text].append(title)
    sections = [(", ".join(titles), text) for text, titles in titles_by_text.items()]
    names = {name for text in titles_by_text for name in re.findall(r"common-licenses/([\w.-]*\w)", text)}
    for file in sorted(COMMON_LICENSES / name for name in names):
        if file.is_file():
            sections.append((str(file), file.read_text()))
    contents = "".join(f"  {title}\n" for title, _ in sections)
    rule = "=" * 100
    return f"{introduction}\n\n{contents}" + "".join(f"\n{rule}\n{title}\n{rule}\n\n{text}" for title, text in sections)
