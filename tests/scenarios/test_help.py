"""`cordwood --help`, --version, man pages and shell completion."""

import re
import subprocess

FLAGS = ["--data-dir", "--port", "--topic", "--ephemeral", "--log-format", "--override", "--remote-storage"]
FLAGS += ["--faults", "--from", "--broker-override"]


def listed_commands(cordwood):
    groups = cordwood("--help").stdout.split("Run a broker:")[1]
    return re.findall(r"^  ([a-z][a-z0-9-]+)  ", groups, re.MULTILINE)


def test_help_groups_the_commands_that_work(cordwood):
    text = cordwood("--help").stdout
    assert "\nOther:" not in text, "add the new command to a group in src/command/overview.cc"
    assert max(map(len, text.splitlines())) <= 80
    commands = listed_commands(cordwood)
    assert len(commands) == len(set(commands))
    assert {"broker", "health", "topics", "verify", "share-groups", "client-metrics"} <= set(commands)
    for hidden in ["jmx", "connect-standalone", "trogdor"]:
        assert hidden not in commands
        done = cordwood(hidden, check=False)
        assert done.returncode == 1
        assert "unknown command" not in done.stderr


def test_the_version_names_the_commit_and_openssl(cordwood):
    own, openssl = cordwood("--version").stdout.splitlines()
    assert re.fullmatch(r"cordwood \d+\.\d+\.\d+ \(([0-9a-f]{12}|unknown commit)\)", own)
    assert re.fullmatch(r"OpenSSL \d+\.\d+\.\d+\S*", openssl)


def test_every_listed_command_has_a_man_page(cordwood, tmp_path):
    cordwood("man", "--dir", "man1")
    pages = {path.name: path.read_text() for path in (tmp_path / "man1").iterdir()}
    assert set(pages) == {"cordwood.1", *(f"cordwood-{name}.1" for name in listed_commands(cordwood))}
    assert pages["cordwood.1"] == cordwood("man").stdout
    assert pages["cordwood-health.1"] == cordwood("man", "health").stdout
    usage = cordwood("broker", "--help").stdout
    for flag in FLAGS:
        assert flag in usage
        assert flag.replace("-", r"\-") in pages["cordwood.1"]
        assert flag.replace("-", r"\-") in pages["cordwood-broker.1"]


def test_bash_completes_commands_and_the_broker_flags(cordwood):
    script = cordwood("completion", "bash").stdout

    def complete(*words):
        ask = 'COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _cordwood; echo "${COMPREPLY[@]}"'
        command = ["bash", "-c", script + ask, "bash", "cordwood", *words]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()

    assert sorted(complete("")) == sorted(listed_commands(cordwood))
    assert complete("--eph") == complete("broker", "--eph") == complete("--port", "1", "--eph") == ["--ephemeral"]
    assert complete("health", "--t") == ["--timeout-ms"]
