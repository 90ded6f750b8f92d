"""Commands try every address of a host name. The name exists only in a mount namespace of the test."""

import subprocess

import harness
import probes

NAMESPACE = ["unshare", "--map-root-user", "--mount"]


def test_commands_reach_the_broker_through_the_second_address(start_broker, tmp_path):
    harness.skip_if(probes.why_no_namespaces(*NAMESPACE))
    # The resolver sorts 127.0.0.1 before other addresses, so the name leads to a second listener.
    port = harness.free_port()
    start_broker(
        settings={
            "listeners": f"PLAINTEXT://127.0.0.1:0,NAMED://127.0.0.3:{port}",
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:0,NAMED://brokers.test:{port}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,NAMED:PLAINTEXT",
        },
    )
    (tmp_path / "hosts").write_text("127.0.0.2 brokers.test\n127.0.0.3 brokers.test\n")
    (tmp_path / "nsswitch.conf").write_text("hosts: files\n")
    mounts = 'mount --bind hosts /etc/hosts && mount --bind nsswitch.conf /etc/nsswitch.conf && exec "$@"'

    def run(*args, stdin=""):
        command = [harness.binary(), *args, "--topic", "t", "--bootstrap-server", f"brokers.test:{port}"]
        options = {"cwd": tmp_path, "input": stdin, "capture_output": True, "text": True, "timeout": 120}
        done = subprocess.run([*NAMESPACE, "sh", "-c", mounts, "sh", *command], check=False, **options)
        assert done.returncode == 0, done
        return done

    created = run("topics", "--create", "--partitions", "1")
    assert f"(brokers.test/127.0.0.2:{port}) could not be established" in created.stderr
    run("console-producer", "--sync", stdin="hello\n")
    assert run("console-consumer", "--from-beginning", "--max-messages", "1").stdout == "hello\n"
