"""The manual's links and paths lead somewhere, and its commands work.

The `sh` blocks of a page run in order, in a network namespace, so that the documented ports are free. A comment before
a block changes that:

    <!-- test: start -->              runs the block's broker in the background
    <!-- test: needs a broker -->     starts a broker first
    <!-- test: needs a cluster -->    starts four brokers first, in place of a running broker
    <!-- test: needs an archive -->   leaves a tiered topic, `events`, in the store ./archive, and no broker running
    <!-- test: stop -->               stops the broker first
    <!-- test: run COMMANDS -->       runs commands that the page describes in prose; it needs no block after it

`started` waits for the broker that was just started in the background, and `stop_broker` stops it.
"""

import os
import re
import shutil
import subprocess
import sys
import urllib.parse
from pathlib import Path

import harness
import probes
import pytest
import wire
import yaml
from broker_process import BrokerProcess, environment
from inspector_http import Inspector

ROOT = Path(harness.ROOT)
FOLDERS = [".ci", "bench", "cmake", "docs", "examples", "java", "packaging", "python", "src", "tests", "tools", "web"]
NAMESPACE = ["unshare", "--map-root-user", "--net", "--pid", "--mount-proc", "--fork", "--kill-child"]
LOOPBACK_UP = 'import fcntl, socket, struct; fcntl.ioctl(socket.socket(), 0x8914, struct.pack("16sH22x", b"lo", 1))'
# A background job truncates its output file at some later time, so stop_broker removes the previous broker's line.
PRELUDE = """
broker_pid=
started() { broker_pid=$!; until [ -s ready ]; do kill -0 $broker_pid; sleep 0.02; done; }
stop_broker() { if [ -n "$broker_pid" ]; then kill $broker_pid; wait $broker_pid; broker_pid=; rm ready; fi; }
"""
FILL_ARCHIVE = r"""
stop_broker
cordwood --data-dir lost --remote-storage "file://$PWD/archive" --override log.initial.task.delay.ms=0 \
  --override={remote.log.manager.task,log.retention.check}.interval.ms=200 >ready & started
on_events() { cordwood "$@" --bootstrap-server localhost:9092 --topic events; }
on_events topics --create --config remote.storage.enable=true --config local.retention.ms=1
echo archived | on_events console-producer --sync
until [ "$(on_events get-offsets --time earliest-local)" = events:0:1 ]; do sleep 0.2; done
stop_broker
"""
# The README's examples must work before the program is on the PATH.
DIRECTIVES = {
    "": "",
    "stop": "stop_broker\n",
    "needs a broker": "build/dev/cordwood --topic orders >ready & started\n",
    "needs a cluster": "stop_broker; cordwood --brokers 4 --topic orders:4 >ready & started\n",
    "needs an archive": FILL_ARCHIVE,
}
AVRO_ORDER = '{"id":17,"item":"apples","quantity":2}'
# Page -> texts that its commands must print.
RUN_HERE = {
    "README.md": ["hello\n", "greetings-0", "no corruption found"],
    "docs/guide/backup.md": ["all match the manifest", "identical\n", "\npears\n", "value=pears"],
    "docs/guide/data-safety.md": ["Completed updating config for topic orders"],
    "docs/guide/decoding.md": [f"{AVRO_ORDER}\npurchases", f"value={AVRO_ORDER}"],
    "docs/guide/getting-started.md": ["1 pear\n", "CURRENT-OFFSET", "6 plums\n", "key=ada", "retention.ms"],
    "docs/guide/migrating.md": ["share.version was upgraded to 1"],
    "docs/guide/operations.md": ["Completed updating config for topic orders"],
    "docs/guide/recovery.md": ["\nrescued\n", "value=archived"],
    "docs/guide/security.md": ["hello\n", "Authorization failed", "config for broker 1", "iterations=8192", "=DENY"],
    "docs/guide/storage.md": ["00000000000000000000.timeindex", "offset 1035 is between", "is kept"],
    "docs/guide/tasks.md": ["\n2 apples\n1 pear\n", "value=1 pear", "low_watermark: 2", "4 is no longer registered"],
    "docs/guide/tiered-storage.md": [".leader_epoch_checkpoint", "\nfirst\n", "no corruption found", "events-0"],
    "docs/guide/transactions-and-groups.md": ["config for group billing", "\njob\n", "START-OFFSET"],
    "docs/guide/troubleshooting.md": ["no corruption found", "9092"],
    "docs/reference/inspector-api.md": ['"name":"refunds"', '"text":"2 apples"'],
}
RUN_ELSEWHERE = {
    "docs/guide/cluster.md": "tests/scenarios/test_cluster_procedures.py",
    "docs/reference/embedding.md": "tests/scenarios/test_library.py",
}


def repository_files():
    files = [path for path in ROOT.iterdir() if path.is_file()]
    for folder in FOLDERS:
        for parent, folders, names in os.walk(ROOT / folder):
            folders[:] = [name for name in folders if name not in ("node_modules", "__pycache__", "dist", "data")]
            files += [Path(parent, name) for name in names]
    return sorted(files)


FILES = repository_files()
PAGES = [path for path in FILES if path.suffix == ".md"]
MANUAL = [page for page in PAGES if page.parent in (ROOT / "docs/guide", ROOT / "docs/reference")]
# "a/b/c.h" can be named as "a/b/c.h", "b/c.h" or "c.h".
PATH_ENDINGS = {"/".join(path.parts[i:]) for path in FILES for i in range(len(ROOT.parts), len(path.parts))}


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
    assert len(MANUAL) > 20
    assert {page.resolve() for page in MANUAL} - linked == set()


def missing_pages(text):
    """Returns the pages, with their anchors, that a message or a comment names but that do not exist."""
    missing = []
    for path, anchor in re.findall(r"(?<![\w./-])(?:\.\./)*(\w[\w./-]*\.md)\b(?:#([\w-]+))?", text):
        pages = [page for page in PAGES if str(page).endswith(f"/{path}")]
        if not any(not anchor or anchor in anchors(page) for page in pages):
            missing.append(f"{path}#{anchor}" if anchor else path)
    return missing


def test_messages_and_comments_name_existing_pages():
    sources = [path for path in FILES if path.suffix not in (".md", ".png") and path != Path(__file__).resolve()]
    sources = [path for path in sources if path.name != "package-lock.json"]
    missing = {str(path.relative_to(ROOT)): missing_pages(path.read_text(errors="replace")) for path in sources}
    assert {path: pages for path, pages in missing.items() if pages} == {}


def test_missing_pages_are_found():
    text = "see docs/guide/cluster.md, (docs/cluster.md), compat.md#apis and compat.md#gone."
    assert missing_pages(text) == ["docs/cluster.md", "compat.md#gone"]


def test_pages_name_existing_source_files():
    named = {
        (str(page.relative_to(ROOT)), path)
        for page in PAGES
        for path in re.findall(r"`([\w.-]+(?:/[\w.-]+)+\.(?:h|cc|inc|py|toml|schema|java|ts|svelte))`", prose(page))
    }
    # The build generates the wire messages, and NN stands for an API key.
    named = {(page, path) for page, path in named if not re.search("protocol/messages/|/NN_", path)}
    assert len(named) > 50
    assert sorted((page, path) for page, path in named if path not in PATH_ENDINGS) == []


def test_the_guide_links_to_every_demo(start_broker):
    broker = start_broker(settings={"cordwood.inspector.listener": "127.0.0.1:0"})
    demos = Inspector(re.search(r"http://[\d.]+:\d+", broker.output())[0]).api("demos")["rows"]
    linked = {name for page in MANUAL for name in re.findall(r"localhost:9192/demos/(\w+)", page.read_text())}
    assert linked == {demo["name"] for demo in demos}


def script_of(text):
    script = PRELUDE
    for directive, block in re.findall(r"(?m)^(?:<!-- test: (.*?) -->\n)?(?:```sh\n((?s:.*?))```)?", text):
        if directive == "start":
            script += f"{block.strip()} >ready & started\n"
        elif directive.startswith("run "):
            script += f"{directive.removeprefix('run ')}\n{block}"
        else:
            script += DIRECTIVES[directive] + block
    return script + "stop_broker\n"


def test_every_page_with_commands_is_run():
    with_commands = {str(page.relative_to(ROOT)) for page in MANUAL if "```sh\n" in page.read_text()}
    assert with_commands == {*RUN_HERE, *RUN_ELSEWHERE} - {"README.md"}
    assert [page for page, test in RUN_ELSEWHERE.items() if page not in (ROOT / test).read_text()] == []


@pytest.mark.parametrize("page", RUN_HERE)
def test_the_commands_of_a_page_work(page, tmp_path):
    harness.skip_if(probes.why_no_namespaces(*NAMESPACE))
    commands = script_of((ROOT / page).read_text())
    harness.skip_if(probes.why_no_programs(*(name for name in ("curl", "kcat", "openssl") if name in commands)))
    programs = tmp_path / "build/dev"
    programs.mkdir(parents=True)
    (programs / "cordwood").symlink_to(Path(harness.binary()).resolve())
    path = os.environ["PATH"] if page == "README.md" else f"{programs}:{os.environ['PATH']}"
    done = subprocess.run(
        [
            *NAMESPACE,
            shutil.which("bash"),
            "-euxo",
            "pipefail",
            "-c",
            f"'{sys.executable}' -c '{LOOPBACK_UP}'{commands}",
        ],
        cwd=tmp_path,
        env=environment(PATH=path, no_proxy="localhost,127.0.0.1"),
        capture_output=True,
        text=True,
        timeout=500,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert [text for text in RUN_HERE[page] if text not in done.stdout] == [], done.stdout


def test_the_kubernetes_example_configures_a_broker(tmp_path):
    service, stateful_set = yaml.safe_load_all((ROOT / "examples/kubernetes/cordwood.yaml").read_text())
    (container,) = stateful_set["spec"]["template"]["spec"]["containers"]
    variables = {entry["name"]: entry["value"] for entry in container["env"]}
    port = harness.free_port()
    # In place of the image's defaults, which listen on all interfaces.
    variables |= {
        "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{port}",
        "KAFKA_CORDWOOD_INSPECTOR_LISTENER": "127.0.0.1:0",
    }
    with BrokerProcess(tmp_path, "--log-format", "json", env=variables) as broker:
        with wire.Connection(port) as connection:
            (advertised,) = connection.call("Metadata", 1, topics=[])["brokers"]
        assert advertised["host"] == service["metadata"]["name"]
        assert advertised["port"] == service["spec"]["ports"][0]["port"]
        inspector = Inspector(broker.ready["inspector_url"])
        for probe in ("readinessProbe", "livenessProbe"):
            assert inspector.status(container[probe]["httpGet"]["path"]) == 200
        assert container["image"] == f"localhost/cordwood:{broker.ready['version']}"
    assert container["volumeMounts"][0]["mountPath"] in (ROOT / "Containerfile").read_text()
