"""The Python package: cordwood.Broker, the pytest plugin, and the examples in docs/guide/testing.md.

Tests in this process use the sources with the binary under test. Tests in a child process use an installed wheel.
"""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import sysconfig
import tempfile
import threading
import urllib.request
from pathlib import Path
from urllib.parse import urlsplit

import harness
import probes
import pytest
from processes import processes_using

ROOT = Path(harness.ROOT)
sys.path.insert(0, str(ROOT / "python"))
from cordwood import Broker, BrokerError  # noqa: E402

PAGE = (ROOT / "docs/guide/testing.md").read_text()
# Each example starts with a comment that names its file.
EXAMPLES = {name: code for code, name in re.findall(r"```\w+\n((?:#|//) (\S+)\n.*?)```", PAGE, re.DOTALL)}


@pytest.fixture(autouse=True)
def temporary(tmp_path, monkeypatch, wait_until):
    """The TMPDIR of every broker. Each test fails if it leaves a file there, or a process."""
    directory = tmp_path / "tmp"
    directory.mkdir()
    monkeypatch.setenv("TMPDIR", str(directory))
    monkeypatch.setattr(tempfile, "tempdir", str(directory))
    yield directory
    wait_until(lambda: not processes_using(directory), "the processes to exit")
    wait_until(lambda: not list(directory.glob("cordwood*")), "the temporary directories to be removed")


def new_broker(*args, **options):
    return Broker(*args, **{"binary": harness.binary(), "timeout": harness.TIMEOUT_SECONDS, **options})


def fake_binary(tmp_path, script):
    path = tmp_path / "fake"
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)
    return path


READY = """echo '{"bootstrap_servers":"127.0.0.1:1"}'"""


@pytest.fixture(scope="module")
def venv(tmp_path_factory):
    """A virtual environment after `pip install .` with a prebuilt binary. It also sees pytest and the Kafka clients."""
    directory = tmp_path_factory.mktemp("venv")
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", directory], check=True)
    (site_packages,) = directory.glob("lib/*/site-packages")
    (site_packages / "tests.pth").write_text(sysconfig.get_path("purelib"))
    subprocess.run(["strip", "-o", directory / "stripped", harness.binary()], check=True)
    options = ["-q", "--no-index", "--disable-pip-version-check", f"--config-settings=binary={directory}/stripped"]
    subprocess.run([directory / "bin/python", "-m", "pip", "install", *options, ROOT], check=True)
    yield directory
    shutil.rmtree(directory)


@pytest.fixture
def run(venv, tmp_path, monkeypatch):
    """run(*command, code=0): runs a command in the virtual environment, and returns both output streams as one."""
    monkeypatch.setenv("PATH", f"{venv}/bin:{os.environ['PATH']}")

    def run(*command, code=0):
        options = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True, "timeout": 300}
        done = subprocess.run(command, cwd=tmp_path, check=False, start_new_session=True, **options)
        assert done.returncode == code, done.stdout
        return done.stdout

    return run


def test_a_broker_has_its_topics_and_settings_but_not_those_of_the_environment(cordwood, monkeypatch, temporary):
    monkeypatch.setenv("KAFKA_LOG_RETENTION_MS", "not a number")
    monkeypatch.setenv("CLUSTER_ID", "5L6g3nShT-eMCtK--X86sw")
    monkeypatch.setenv("CORDWOOD_CONTAINER", "1")
    settings = {"num.partitions": 2, "delete.topic.enable": False, "log.cleanup.policy": ["compact", "delete"]}
    descriptors = os.listdir("/proc/self/fd")
    with new_broker(["plain"], settings=settings) as broker:
        assert broker.running
        assert broker.bootstrap_servers == f"127.0.0.1:{broker.port}"
        assert broker.cluster_id != os.environ["CLUSTER_ID"]
        assert broker.version in cordwood("--version").stdout
        assert broker.data_dir.is_relative_to(temporary.resolve())
        assert broker.pid in processes_using(temporary)
        described = cordwood("topics", "--bootstrap-server", broker.bootstrap_servers, "--describe").stdout
        assert "PartitionCount: 2" in described
        assert "cleanup.policy=compact,delete" in described
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(broker.inspector_url + "ready") as page:
            assert page.status == 200
        with pytest.raises(BrokerError, match="already running"):
            broker.start()
        with pytest.raises(BrokerError, match="needs data_dir"):
            broker.restart()
    assert not broker.running
    assert broker.log.endswith("stopped\n")
    assert (processes_using(temporary), list(temporary.iterdir())) == ([], [])
    assert os.listdir("/proc/self/fd") == descriptors
    broker.stop()


def test_port_and_data_survive_a_restart_and_a_kill(cordwood, tmp_path):
    with new_broker({"orders": 3}, data_dir=tmp_path / "kept", settings={"cordwood.inspector.listener": ""}) as broker:
        assert broker.inspector_url is None
        topic = ["--bootstrap-server", broker.bootstrap_servers, "--topic", "orders"]
        cordwood("console-producer", *topic, input="first\n")
        first_pid = broker.pid
        broker.restart()
        assert broker.pid != first_pid
        broker.kill()
        broker.start()
        assert cordwood("console-consumer", *topic, "--from-beginning", "--max-messages", 1).stdout == "first\n"
    assert broker.log.count("SIGTERM: stopping") == 2
    assert (tmp_path / "kept/orders-2").is_dir()


@pytest.mark.parametrize("settings", [{}, {"num.partitions": 2}])
def test_the_inspector_keeps_its_address_while_that_is_free(settings):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with new_broker(settings=settings) as broker:
        url = broker.inspector_url
        broker.kill()
        broker.start()
        assert broker.inspector_url == url
        with opener.open(url + "api/v1/about") as response:
            assert json.load(response)["actions"] == (not settings)
        broker.kill()
        with socket.create_server(("127.0.0.1", urlsplit(url).port)):
            assert broker.start().inspector_url not in (url, None)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"settings": {"num.partitions": "many"}}, "Invalid value many for configuration num.partitions"),
        ({"settings": {"num.partition": 1}}, "did you mean 'num.partitions'"),
        ({"topics": {"two words": 1}}, "Topic name is invalid: 'two words'"),
        ({"topics": {"orders": 0}}, "partition count"),
        ({"port": 70000}, "70000"),
        ({"binary": "/nonexistent/cordwood"}, "cannot run /nonexistent/cordwood"),
    ],
)
def test_a_failed_start_raises_with_the_reason(options, message):
    broker = new_broker(**options)
    with pytest.raises(BrokerError, match=message):
        broker.start()
    with pytest.raises(BrokerError, match="has not been started"):
        _ = broker.bootstrap_servers


def test_the_token_of_the_inspector_is_available():
    authorizer = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
    for settings in (authorizer, {"cordwood.inspector.token": "of-the-test"}, {"cordwood.inspector.listener": ":0"}):
        with new_broker(settings=settings) as broker:
            url = broker.inspector_url.partition("?")[0] + "metrics"
            with pytest.raises(OSError, match="401"):
                urllib.request.urlopen(url, timeout=120)
            with urllib.request.urlopen(f"{url}?token={broker.inspector_token}", timeout=120) as response:
                assert response.status == 200
            assert broker.inspector_token not in broker.log
    with new_broker() as broker:
        assert broker.inspector_token is None


def test_a_port_or_directory_in_use_raises(tmp_path):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # Reserves the port, but lets the broker listen.
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
        with new_broker(port=port, data_dir=tmp_path / "data") as first:
            assert first.port == port
            with pytest.raises(BrokerError, match=f"{port}.*in use"):
                new_broker(port=port).start()
            with pytest.raises(BrokerError, match="data is in use") as raised:
                new_broker(data_dir=tmp_path / "data").start()
    assert "data is in use" in raised.value.log


def test_a_start_that_hangs_times_out(tmp_path):
    os.mkfifo(tmp_path / "fifo")
    binary = fake_binary(tmp_path, f'mkdir "$TMPDIR/data"; read line < {tmp_path}/fifo')
    with pytest.raises(BrokerError, match=r"not ready after 0\.2 s"):
        Broker(binary=binary, timeout=0.2).start()


def test_a_stop_that_hangs_times_out(tmp_path):
    broker = Broker(binary=fake_binary(tmp_path, f"trap '' TERM; {READY}; exec sleep 600")).start()
    broker._timeout = 0.1  # The start needed a generous one.
    with pytest.raises(BrokerError, match="did not stop within"):
        broker.stop()


def test_a_chatty_broker_does_not_block(tmp_path):
    broker = Broker(binary=fake_binary(tmp_path, f"seq 200000 >&2; {READY}; exec sleep 600")).start()
    assert broker.log.splitlines()[-1] == "200000"
    broker.kill()


def test_a_crash_is_reported_unless_it_would_hide_another_error(tmp_path, wait_until):
    broker = Broker(binary=fake_binary(tmp_path, f"{READY}; echo the disk is gone >&2; exit 1"))
    with pytest.raises(BrokerError, match=r"failed \(exit code 1\): the disk is gone"):
        broker.start()
        wait_until(lambda: not broker.running, "the exit")
        broker.stop()
    with pytest.raises(ZeroDivisionError), broker:
        wait_until(lambda: not broker.running, "the exit")
        _ = 1 / 0


def test_ctrl_c_during_the_start_leaves_nothing(run, tmp_path):
    binary = fake_binary(tmp_path, 'mkdir "$TMPDIR/data"; kill -INT $PPID; exec sleep 600')
    program = f"""if True:
        import cordwood, os, signal
        signal.signal(signal.SIGINT, signal.default_int_handler)
        try:
            cordwood.Broker(binary={str(binary)!r}).start()
        except KeyboardInterrupt:
            print("interrupted", os.listdir(os.environ["TMPDIR"]))
    """
    assert run("python", "-c", program) == "interrupted []\n"


def test_an_interrupt_at_any_moment_of_the_start_leaves_nothing(run):
    program = """if True:
        import cordwood, os, signal, tempfile
        signal.signal(signal.SIGALRM, signal.default_int_handler)
        directory = tempfile.gettempdir()
        for step in range(1, 41):
            broker = cordwood.Broker(["orders"])
            try:
                signal.setitimer(signal.ITIMER_REAL, step / 5000)
                broker.start()
                signal.setitimer(signal.ITIMER_REAL, 0)
            except KeyboardInterrupt:
                pass
            broker.kill()
            assert not os.listdir(directory)
        try:
            print("a child remains:", os.waitpid(-1, os.WNOHANG))
        except ChildProcessError:
            print("no child remains")
    """
    assert run("python", "-c", program).endswith("no child remains\n")


def test_a_broker_outlives_the_thread_that_started_it(cordwood):
    broker = new_broker()
    thread = threading.Thread(target=broker.start)
    thread.start()
    thread.join()
    cordwood("health", "--bootstrap-server", broker.bootstrap_servers, "--timeout-ms", 60000)
    broker.stop()
    assert "SIGTERM: stopping" in broker.log


@pytest.mark.parametrize(
    ("ending", "code"),
    [
        ("pass", 0),
        ("os._exit(3)", 3),
        ("os.killpg(0, 9)", -9),
        ("os.kill(broker.pid, 9); os.kill(os.getpid(), 9)", -9),
        ("os.kill(broker.pid, 9); broker.stop()", 0),
    ],
)
def test_nothing_remains_however_the_interpreter_ends(ending, code, run):
    program = f"import cordwood, os; broker = cordwood.Broker(['orders']).start(); print('up', flush=True); {ending}"
    assert run("python", "-X", "dev", "-c", program, code=code) == "up\n"


def test_a_forked_child_does_not_stop_the_broker(run):
    program = """if True:
        import cordwood, os, socket, sys
        with cordwood.Broker() as broker:
            if os.fork() == 0:
                sys.exit(0 if broker.running else 1)
            assert os.wait()[1] == 0
            socket.create_connection(("127.0.0.1", broker.port)).close()
            assert broker.data_dir.is_dir() and "stopping" not in broker.log
            reader, writer = os.pipe()
            if os.fork() == 0:  # This child outlives the broker, and must not delay its stop.
                os.close(writer)
                os.read(reader, 1)
                os._exit(0)
        print(broker.log)
    """
    assert re.fullmatch(r".*SIGTERM: stopping\n.*stopped\n\n", run("python", "-X", "dev", "-c", program))


def test_the_stop_is_clean_when_sigterm_is_ignored():
    previous = signal.signal(signal.SIGTERM, signal.SIG_IGN)
    try:
        with new_broker() as broker:
            pass
    finally:
        signal.signal(signal.SIGTERM, previous)
    assert broker.log.endswith("stopped\n")


def test_the_command_is_installed(run, venv, tmp_path):
    version = run("python", "-c", "from importlib.metadata import version; print(version('cordwood'))").strip()
    assert run("cordwood", "--version").split()[:2] == ["cordwood", version]
    assert run("python", "-m", "cordwood", "--version").startswith("cordwood ")
    (tmp_path / "kafka-topics").symlink_to(venv / "bin/cordwood")
    assert "--bootstrap-server" in run("./kafka-topics", code=1)


PLUGIN_TESTS = """
import pytest

pytestmark = pytest.mark.cordwood(topics=["outer"], settings={"num.partitions": 2})

@pytest.mark.cordwood(topics=["inner"], settings={"node.id": 7})
def test_markers(cordwood_broker):
    assert sorted(path.name for path in cordwood_broker.data_dir.glob("*er-?")) == ["inner-0", "inner-1"]
    assert "node.id=7" in (cordwood_broker.data_dir / "meta.properties").read_text()

def test_fails(cordwood_broker, shared_broker):
    cordwood_broker.stop()
    assert False

@pytest.mark.cordwood(port=-1)
def test_cannot_start(cordwood_broker):
    pass

@pytest.fixture
def cordwood():
    return "the project's own"

def test_without_a_broker(cordwood):
    assert cordwood == "the project's own"
"""


def test_the_plugin_applies_markers_and_shows_logs(run, tmp_path):
    (tmp_path / "test_plugin.py").write_text(PLUGIN_TESTS)
    (tmp_path / "conftest.py").write_text(EXAMPLES["conftest.py"])
    output = run("python", "-m", "pytest", "--strict-markers", "-Werror", code=1)
    assert "1 failed, 2 passed, 1 error" in output
    assert re.search(r"Captured log of Cordwood broker \d -+\n.*SIGTERM: stopping", output.partition("FAILURES")[2])
    assert "Captured log of Cordwood broker 2" in output
    assert re.search(r"cordwood\.BrokerError: .*--port must be", output)


CLUSTER_MARKER_TESTS = """
import pytest
from confluent_kafka.admin import AdminClient

pytestmark = pytest.mark.cordwood(faults=True, broker_settings={1: {"broker.rack": "a"}, 2: {"broker.rack": "b"}})

@pytest.mark.cordwood(brokers=2, broker_settings={1: {"num.io.threads": 2}, 2: {"broker.rack": "c"}})
def test_merged(cordwood_cluster):
    admin = AdminClient({"bootstrap.servers": cordwood_cluster.bootstrap_servers})
    assert {node.id: node.rack for node in admin.describe_cluster().result(120).nodes} == {1: "a", 2: "c"}
    assert cordwood_cluster.disconnect(api="Produce").hits == 0

def test_the_outer_marker_is_unchanged():
    assert pytestmark.kwargs["broker_settings"] == {1: {"broker.rack": "a"}, 2: {"broker.rack": "b"}}
"""


def test_the_plugin_merges_the_settings_of_each_broker(run, tmp_path):
    (tmp_path / "test_plugin.py").write_text(CLUSTER_MARKER_TESTS)
    assert "2 passed" in run("python", "-m", "pytest")


@pytest.mark.long
def test_the_plugin_works_under_xdist(run, tmp_path, monkeypatch):
    run("python", "-m", "pip", "install", "-q", "--no-deps", "--target=extra", "pytest-xdist==3.8.0", "execnet==2.1.1")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "extra"))
    many = "\n@pytest.mark.parametrize('n', range(20))\ndef test_n(cordwood_broker, n): assert cordwood_broker.running"
    (tmp_path / "test_plugin.py").write_text(PLUGIN_TESTS + many)
    for name in ("conftest.py", "records.py", "test_duplicates.py", "test_prepared.py"):
        (tmp_path / name).write_text(EXAMPLES[name])
    output = run("python", "-m", "pytest", "-n3", code=1)
    assert "1 failed, 26 passed, 1 error" in output
    assert "SIGTERM: stopping" in output


EXAMPLE_RUNS = [
    pytest.param(
        "test_orders.py test_restart.py test_failover.py conftest.py", "python -m pytest", "3 passed", id="pytest"
    ),
    pytest.param("test_duplicates.py", "python -m pytest", "2 passed", id="faults"),
    pytest.param("records.py test_storage.py test_prepared.py", "python -m pytest", "4 passed", id="storage"),
    pytest.param("test_racks.py", "python -m pytest", "1 passed", id="racks"),
    pytest.param("example.py", "python example.py", "PartitionCount: 3", id="python"),
    pytest.param("example.sh", "bash example.sh", "two apples", id="shell"),
    pytest.param("orders.test.mjs", "node orders.test.mjs", "pass 1", id="node"),
    pytest.param("orders_test.go", "go test orders_test.go", "ok", id="go", marks=pytest.mark.long),
]


@pytest.mark.parametrize(("files", "command", "expected"), EXAMPLE_RUNS)
def test_documented_example(files, command, expected, run, tmp_path):
    harness.skip_if(probes.why_no_programs(command.split()[0]))
    for name in files.split():
        (tmp_path / name).write_text(EXAMPLES[name])
    if command.startswith("node"):
        clients = os.environ.get("CORDWOOD_NODE", ROOT / "build/tools/node")
        (tmp_path / "node_modules").symlink_to(Path(clients, "node_modules"))
    assert expected in run(*command.split())


def test_every_documented_example_is_run():
    assert {name for case in EXAMPLE_RUNS for name in case.values[0].split()} == set(EXAMPLES)
    assert len(EXAMPLES) == len(re.findall(r"```\w+\n", PAGE))


def test_users_code_is_type_checked(run, tmp_path):
    program = "import cordwood\nwith cordwood.Broker({'a': 1}) as broker:\n    port: str = broker.port\n"
    program += "    with broker.delay(0.5, api='Fetch', count=None) as fault:\n        hits: int = fault.hits\n"
    program += "    broker.disconnect(partition='0')\n"
    output = run("python", "-m", "mypy", "--strict", "--cache-dir=/dev/null", "-c", program, code=1)
    assert 'expression has type "int"' in output
    assert 'Argument "partition" to "disconnect"' in output
    assert "Found 2 errors" in output
