"""The broker as a process: signals, kafka-server-stop and its log."""

import signal
import socket
import subprocess

import harness
import probes
import pytest
import wire

SETTINGS = "listeners=PLAINTEXT://127.0.0.1:0\ncordwood.inspector.listener=\n"


@pytest.mark.parametrize("command", ["broker", "server-start"])
@pytest.mark.parametrize("ignored", [signal.SIGHUP, signal.SIGINT], ids=lambda number: number.name)
def test_a_signal_inherited_as_ignored_stays_ignored(command, ignored, tmp_path):
    (tmp_path / "server.properties").write_text(SETTINGS)
    script = f'trap "" {ignored.value}; exec "$0" {command} server.properties'
    with harness.Process(str(tmp_path / "broker.log")) as broker:
        broker.launch(["sh", "-c", script, harness.binary()], "ready in")
        # If both signals were pending, the broker would take the one with the lower number, which is not SIGTERM.
        broker.send_signal(ignored)
        assert broker.stop() == 0
        assert "SIGTERM: stopping" in broker.output()


def test_sighup_stops_the_broker_otherwise(tmp_path):
    (tmp_path / "server.properties").write_text(SETTINGS)
    with harness.Process(str(tmp_path / "broker.log")) as broker:
        broker.launch(["env", "--default-signal=HUP", harness.binary(), "broker", "server.properties"], "ready in")
        broker.send_signal(signal.SIGHUP)
        assert broker.wait_for_exit() == 0
        assert "SIGHUP: stopping" in broker.output()


# server-stop signals every broker of the user. It must run only in a PID namespace that holds this test's brokers.
OWN_PID_NAMESPACE = ["unshare", "--user", "--map-root-user", "--pid", "--fork", "--mount-proc", "--kill-child"]

# Starts nodes 1, 2 and 3, runs server-stop with the given arguments from another directory, and then ends the brokers
# with SIGHUP. Each broker's log names the signal that stopped it.
STOP_SCRIPT = r"""
[ $$ = 1 ] || exit 99
cordwood=$1; expected=$2; shift 2
run() { id=$1; shift; env --default-signal=HUP "$cordwood" "$@" --override log.dirs=data$id >$id.log 2>&1 & }
run 1 broker common.properties; pid1=$!
run 2 server-start two.properties; pid2=$!
run 3 broker "$PWD/two.properties" --override node.id=3; pid3=$!
for id in 1 2 3; do until grep -qs 'ready in' $id.log; do sleep 0.02; done; done
(cd / && "$cordwood" server-stop "$@"); code=$?
for id in $expected; do eval wait \$pid$id; done
kill -HUP $pid1 $pid2 $pid3 2>/dev/null; wait
exit $code
"""


@pytest.mark.parametrize(
    ("arguments", "code", "stopped"),
    [
        ([], 0, "1 2 3"),
        (["--node-id=2"], 0, "2"),
        (["--node-id", "3", "--process-role=controller"], 0, "3"),
        (["--node-id=4"], 1, ""),
        (["--node-id="], 1, ""),
        (["--process-role=broker,controller"], 0, "1 2 3"),
        (["--process-role=controller"], 1, ""),
        (["--help"], 0, ""),
        (["--nodeid=2"], 1, ""),
        (["2"], 1, ""),
    ],
    ids=str,
)
def test_server_stop_signals_only_the_selected_brokers(arguments, code, stopped, tmp_path):
    harness.skip_if(probes.why_no_namespaces(*OWN_PID_NAMESPACE))
    (tmp_path / "common.properties").write_text(SETTINGS)
    (tmp_path / "two.properties").write_text(SETTINGS + "node.id=2\n")
    command = [*OWN_PID_NAMESPACE, "sh", "-c", STOP_SCRIPT, "sh", harness.binary(), stopped, *arguments]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    logs = {node: (tmp_path / f"{node}.log").read_text() for node in "123"}
    assert " ".join(node for node, log in logs.items() if "SIGHUP: stopping" not in log) == stopped, logs


# Node 1 is a single node, and node 2 a cluster member that waits for its controller.
STOP_BY_ROLE_SCRIPT = r"""
[ $$ = 1 ] || exit 99
cordwood=$1
env --default-signal=HUP "$cordwood" broker single.properties >1.log 2>&1 & pid1=$!
env --default-signal=HUP "$cordwood" broker member.properties >2.log 2>&1 & pid2=$!
until grep -qs 'ready in' 1.log && grep -qs 'joining cluster' 2.log; do sleep 0.02; done
"$cordwood" server-stop --process-role="$2"
eval wait \$pid$3
kill -HUP $pid1 $pid2 2>/dev/null; wait
"""


@pytest.mark.parametrize(("roles", "stopped"), [("broker", "2"), ("broker,controller", "1")])
def test_server_stop_tells_a_member_from_a_single_node(roles, stopped, tmp_path):
    harness.skip_if(probes.why_no_namespaces(*OWN_PID_NAMESPACE))
    with socket.create_server(("127.0.0.1", 0)) as silent_controller:
        (tmp_path / "single.properties").write_text(SETTINGS + "log.dirs=data1\n")
        (tmp_path / "member.properties").write_text(
            f"{SETTINGS}log.dirs=data2\nnode.id=2\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\n"
            f"controller.quorum.bootstrap.servers=127.0.0.1:{silent_controller.getsockname()[1]}\n"
        )
        (tmp_path / "data2").mkdir()
        (tmp_path / "data2/meta.properties").write_text("version=1\nnode.id=2\ncluster.id=5L6g3nShT-eMCtK--X86sw\n")
        command = [*OWN_PID_NAMESPACE, "sh", "-c", STOP_BY_ROLE_SCRIPT, "sh", harness.binary(), roles, stopped]
        subprocess.run(command, cwd=tmp_path, capture_output=True, timeout=120, check=True)
    assert [node for node in "12" if "SIGTERM" in (tmp_path / f"{node}.log").read_text()] == [stopped]


def test_a_client_cannot_forge_a_log_line(broker, wait_until):
    group = "g\n2026-01-01 00:00:00.000 ERROR forged\x1b[2J\u009b"
    with wire.Connection(broker.port) as connection:

        def join():
            wire.find_coordinator(connection, group)
            response = wire.join_group(connection, group, session_timeout_ms=30_000)
            return response["leader"] if response["error_code"] == 0 else None

        leader = wait_until(join, "the group's coordinator")
        assert connection.call("LeaveGroup", 0, group_id=group, member_id=leader)["error_code"] == 0
    assert broker.stop() == 0
    assert r"g\n2026-01-01 00:00:00.000 ERROR forged\x1b[2J\u009b" in broker.output()
    assert not {"\x1b", "\u009b"} & set(broker.output())
