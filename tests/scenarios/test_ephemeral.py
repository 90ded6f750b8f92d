"""The broker's flags, its ephemeral mode, readiness notification, `cordwood health` and JSON logs."""

import json
import os
import re
import select
import signal
import socket
import subprocess
import sys
import threading
import urllib.request
import uuid
from pathlib import Path

import harness
import probes
import pytest
from broker_process import TIMEOUT, BrokerProcess, environment

NO_INSPECTOR = ["--override", "cordwood.inspector.listener="]
FIRST_RECORD = ["--from-beginning", "--max-messages", "1"]
JSON_ON_ANY_PORT = ["--port", "0", "--log-format", "json", *NO_INSPECTOR]


@pytest.fixture
def temporary(tmp_path):
    """An empty directory for TMPDIR."""
    (tmp_path / "tmp").mkdir()
    return tmp_path / "tmp"


def test_an_ephemeral_broker_serves_its_topics_and_leaves_nothing(tmp_path, temporary):
    flags = ["--ephemeral", "--topic", "orders:3", "--topic", "plain"]
    with BrokerProcess(tmp_path, *flags, env={"TMPDIR": str(temporary)}) as broker:
        ready = broker.ready
        identity = ["bootstrap_servers", "inspector_url", "cluster_id", "data_dir", "pid", "version"]
        assert list(ready) == [*identity, "control_url", "control_token"]
        assert ready["pid"] == broker.process.pid
        assert Path(ready["data_dir"]).parent == temporary.resolve()
        assert sorted(path.name for path in Path(ready["data_dir"]).glob("[op]*-?")) == [
            "orders-0",
            "orders-1",
            "orders-2",
            "plain-0",
        ]
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(ready["inspector_url"] + "ready") as page:
            assert page.status == 200
        broker.tool("console-producer", "--topic", "orders", stdin="hello\n")
        assert broker.tool("console-consumer", "--topic", "orders", *FIRST_RECORD) == "hello\n"
        # Ctrl-C and a fixture's cleanup arrive together.
        broker.send_signal(signal.SIGINT)
        broker.process.terminate()
        assert broker.wait_for_exit() == 0
        assert broker.process.stdout.read() == b""
    assert not list(temporary.iterdir())
    assert not (tmp_path / "cordwood-data").exists()


def test_an_ephemeral_broker_never_uses_the_data_or_ports_of_the_environment(tmp_path, temporary):
    variables = {
        "TMPDIR": str(temporary),
        "KAFKA_LOG_DIRS": str(tmp_path / "permanent"),
        "KAFKA_LISTENERS": "INTERNAL://127.0.0.1:1",
        "KAFKA_ADVERTISED_LISTENERS": "INTERNAL://127.0.0.1:1",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "INTERNAL:PLAINTEXT",
        "KAFKA_NUM_PARTITIONS": "2",
    }
    with BrokerProcess(tmp_path, "--ephemeral", "--topic", "t", env=variables) as broker:
        assert "PartitionCount: 2" in broker.tool("topics", "--describe", "--topic", "t")
    assert not (tmp_path / "permanent").exists()


def test_an_explicit_directory_is_kept_and_topics_are_created_once(tmp_path):
    flags = ["--ephemeral", "--data-dir", "kept", *NO_INSPECTOR]
    with BrokerProcess(tmp_path, *flags, "--topic", "orders:2") as broker:
        assert broker.ready["inspector_url"] is None
        assert broker.ready["data_dir"] == str((tmp_path / "kept").resolve())
        broker.tool("console-producer", "--topic", "orders", stdin="first\n")
        before = broker.tool("topics", "--describe", "--topic", "orders").splitlines()[0]
        broker.stop()
    with BrokerProcess(tmp_path, *flags, "--topic", "orders:5") as broker:
        assert broker.tool("topics", "--describe", "--topic", "orders").splitlines()[0] == before
        assert broker.tool("console-consumer", "--topic", "orders", *FIRST_RECORD) == "first\n"
        assert "already exists with a partition count of 2" in broker.output()


def test_the_broker_outlives_the_thread_that_started_it(tmp_path, temporary, cordwood):
    started = []
    thread = threading.Thread(
        target=lambda: started.append(BrokerProcess(tmp_path, "--ephemeral", env={"TMPDIR": str(temporary)}))
    )
    thread.start()
    thread.join()
    with started[0] as broker:
        cordwood("health", "--bootstrap-server", broker.ready["bootstrap_servers"], "--timeout-ms", "60000")
        broker.stop()
        assert "SIGTERM: stopping" in broker.output()


def test_the_broker_exits_when_its_parent_is_killed(tmp_path, temporary):
    parent = [sys.executable, "-c", "import subprocess, sys; subprocess.run(sys.argv[1:])"]
    with BrokerProcess(tmp_path, "--ephemeral", env={"TMPDIR": str(temporary)}, wrapper=parent) as broker:
        broker.kill()
        # The pipe ends when the broker does.
        if not select.select([broker.process.stdout], [], [], TIMEOUT)[0]:
            os.kill(broker.ready["pid"], signal.SIGKILL)
        assert "the parent process has exited: stopping" in broker.output()
    assert not list(temporary.iterdir())


# The child executes the broker only after its parent has exited.
ORPHAN = """
import os, sys, time
parent = os.getpid()
if os.fork() == 0:
    while os.getppid() == parent:
        time.sleep(0.01)
    if sys.argv[1] == "own session":
        os.setsid()
        reader, writer = os.pipe()
        os.dup2(writer, 1)
        os.close(reader)
    os.write(2, b"%d\\n" % os.getpid())
    os.execv(sys.argv[2], sys.argv[2:])
"""


@pytest.mark.parametrize("session", ["parent's session", "own session"])
def test_the_broker_exits_if_its_parent_is_already_gone(session, temporary):
    command = [sys.executable, "-c", ORPHAN, session, harness.binary(), "--ephemeral"]
    options = {"stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE, "bufsize": 0, "start_new_session": True}
    with subprocess.Popen(command, env=environment(TMPDIR=str(temporary)), **options) as parent:
        pid = int(parent.stderr.readline())
        try:
            _, log = parent.communicate(timeout=TIMEOUT)
        except subprocess.TimeoutExpired:
            os.kill(pid, signal.SIGKILL)
            raise
    assert b"the parent process has exited" in log
    assert not list(temporary.iterdir())


@pytest.mark.parametrize("kind", ["path", "abstract"])
def test_the_service_manager_is_notified(kind, tmp_path, tmp_path_factory):
    name = str(tmp_path_factory.mktemp("n") / "s") if kind == "path" else f"@cordwood-test-{uuid.uuid4()}"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(re.sub("^@", "\0", name))
        manager.settimeout(TIMEOUT)
        with BrokerProcess(tmp_path, *JSON_ON_ANY_PORT, env={"NOTIFY_SOCKET": name}) as broker:
            assert manager.recv(100) == b"READY=1"
            broker.stop()
            assert manager.recv(100) == b"STOPPING=1"


def test_a_missing_notification_socket_only_causes_a_warning(tmp_path):
    with BrokerProcess(tmp_path, *JSON_ON_ANY_PORT, env={"NOTIFY_SOCKET": str(tmp_path / "none")}) as broker:
        broker.stop()
        assert "NOTIFY_SOCKET" in broker.output()


def test_health_finds_the_broker_by_port_file_or_variable(tmp_path, cordwood):
    with BrokerProcess(tmp_path, *JSON_ON_ANY_PORT) as broker:
        address = broker.ready["bootstrap_servers"]
        (tmp_path / "server.properties").write_text(
            f"listeners=PLAINTEXT://{address}\ncordwood.inspector.token=${{file:unreadable:token}}\n"
        )
        for arguments, variables in [
            (["--port", address.split(":")[1]], {}),
            (["server.properties"], {}),
            ([], {"KAFKA_LISTENERS": f"PLAINTEXT://{address}"}),
        ]:
            done = cordwood("health", *arguments, "--timeout-ms", "60000", env=environment(**variables))
            assert done.stdout == f"The broker at {address} is ready.\n"


@pytest.mark.parametrize("listens", [False, True], ids=["no listener", "no response"])
def test_health_fails_without_a_ready_broker(listens, cordwood):
    with socket.socket() as other:
        other.bind(("127.0.0.1", 0))
        if listens:
            other.listen()
        done = cordwood(
            "health", "--port", other.getsockname()[1], "--timeout-ms", "100", check=False, env=environment()
        )
    assert (done.returncode, done.stdout) == (1, "")
    assert re.fullmatch(r"cordwood health: the broker at 127\.0\.0\.1:\d+ is not ready .*\n", done.stderr)


def test_every_line_of_a_json_log_is_an_object(tmp_path, cordwood):
    odd_key = os.fsdecode(b'a"b\\c\n\x1b\xff\xe2\x80\xa8')
    with BrokerProcess(tmp_path, *JSON_ON_ANY_PORT, "--override", f"{odd_key}=1") as broker:
        failed = cordwood(*JSON_ON_ANY_PORT, check=False, env=environment())
        broker.stop()
    lines = [json.loads(line) for line in (broker.output() + failed.stderr).splitlines()]
    assert all(list(line) == ["time", "level", "message"] for line in lines)
    assert any('a"b\\c\n\x1b\ufffd\u2028' in line["message"] for line in lines)
    assert failed.returncode == 1
    assert lines[-1]["level"] == "ERROR"
    assert "in use" in lines[-1]["message"]


def failure(cordwood, *arguments, **variables):
    """The only line that a failed start prints."""
    done = cordwood(*arguments, check=False, env=environment(**variables))
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr.count("\n") == 1, done.stderr
    return done.stderr


def test_a_port_or_directory_in_use_is_reported_with_the_remedy(tmp_path, temporary, cordwood):
    with BrokerProcess(tmp_path, *JSON_ON_ANY_PORT) as broker:
        address = broker.ready["bootstrap_servers"]
        message = failure(cordwood, "--ephemeral", "--port", address.split(":")[1], TMPDIR=str(temporary))
        assert address in message
        assert "choose another port with --port" in message
        assert not list(temporary.iterdir())
        message = failure(cordwood, "--port", "0", "--override", f"cordwood.inspector.listener={address}")
        assert "choose another port with cordwood.inspector.listener" in message
        message = failure(cordwood, "--port", "0", *NO_INSPECTOR)
        assert "cordwood-data is in use" in message
        assert "--data-dir" in message


def test_an_unusable_directory_is_reported_with_the_remedy(tmp_path, cordwood):
    (tmp_path / "file").touch()
    for directory in ["file", "file/below"]:
        message = failure(cordwood, "--port", "0", "--data-dir", directory, *NO_INSPECTOR)
        assert f"cannot write to the data directory {directory}: Not a directory" in message
    assert "set TMPDIR" in failure(cordwood, "--ephemeral", TMPDIR=str(tmp_path / "absent"))


@pytest.mark.parametrize(
    ("prepare", "remedy"),
    [
        ("mount -t tmpfs -o ro tmpfs volume", "mount the volume read-write"),
        ("chmod 555 volume", "write access"),
    ],
)
def test_an_unwritable_volume_is_reported_with_the_remedy(prepare, remedy, tmp_path):
    (tmp_path / "volume").mkdir()
    # The inner namespace drops the privileges that would override the permissions.
    script = f'{prepare} && exec unshare --user "$0" --port 0 --data-dir volume/data "$@"'
    namespaces = ["unshare", "--user", "--map-root-user", "--mount"]
    command = [*namespaces, "sh", "-c", script, harness.binary(), *NO_INSPECTOR]
    harness.skip_if(probes.why_no_namespaces(*namespaces, "unshare", "--user"))
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=TIMEOUT, check=False)
    assert done.returncode == 1
    assert re.fullmatch(f"cordwood: cannot write to the data directory volume/data: .*{remedy}.*\n", done.stderr)
