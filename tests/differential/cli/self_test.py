"""Checks that the comparison finds differences. Run it with `cli.py --self-test`."""

import os
import tempfile

import harness
import quiet_output
from case_files import Case
from comparable_text import normal
from comparison import Comparison, compare, missing_in_help
from tool_runners import KafkasTools


def self_test_of_quiet_output():
    def equal(kafkas, ours, topics=()):
        return len(set(quiet_output.aligned(kafkas, ours, lambda: topics))) == 1

    start = "[2026-11-29 22:17:20,123] WARN [Producer clientId=p] "
    unknown = (
        start + "The metadata response from the cluster reported a recoverable issue with correlation id 1 : "
        "{t=UNKNOWN_TOPIC_OR_PARTITION}\n"
    )
    down = start + "Connection to node -1 could not be established.\n"
    named = down[:-1] + " (org.apache.kafka.clients.NetworkClient)\n"
    advertisement = "The consumer rebalance protocol (KIP-848) is production-ready! Try it.\n"
    harness.check(
        equal(named, down) and not equal(named, named) and not equal(named, ""), "only the logger's name is ignored"
    )
    harness.check(equal(advertisement, "") and not equal(advertisement, advertisement), "the advertisement")
    harness.check(
        equal(unknown, "", ["t"]) and not equal(unknown, "", ["u"]) and not equal("", unknown, ["t"]),
        "a topic that is created",
    )
    harness.check(equal(unknown + down, down + unknown), "a topic that stays unknown")
    harness.check(
        not equal(unknown.replace("UNKNOWN_TOPIC_OR_PARTITION", "TOPIC_AUTHORIZATION_FAILED"), "", ["t"]),
        "another error",
    )


def self_test(arguments):
    """A difference must be found, told, and counted; and what varies must not be one."""
    self_test_of_quiet_output()

    class Fake:
        ports, folders = [(12345, "‹port›")], ["/tmp/x"]

    case = Case("self", "test", 1)
    case.words = ["kafka-topics", "--list"]

    def equal(a, b):
        return normal(a, Fake, case) == normal(b, Fake, case)

    harness.check(
        equal("at localhost:12345 (/tmp/x/a)\n\tat a.b(C.java:1)\n", "at localhost:12345 (/tmp/x/a)\n"), "stack frames"
    )
    harness.check(equal("m\nOption   Description\n------\n--a\n", "m\n  -a, --abc X  words\n"), "option tables")
    harness.check(
        equal("usage: a [-h]\n  b\na:  error:  x   y --\nz\n", "usage: a c\na: error: x y --z\n"), "justified mistakes"
    )
    harness.check(not equal("usage: a\na: error: x\n", "usage: a\na: error: y\n"), "another mistake")
    harness.check(
        equal(
            "[2026-11-29 22:17:20,123] WARN a\n[2026-11-29 22:17:21,123] WARN a\n", "[2027-11-29 22:17:20,000] WARN a\n"
        ),
        "times",
    )
    harness.check(not equal("a\nb\n", "b\na\n") and not equal("a\n", "a"), "order and ends of lines")
    harness.check(
        not equal("1700000000001", "1700000000002") and equal("1795992448549", "1795992448550"),
        "times of records and now",
    )
    harness.check_equal(
        missing_in_help("--a <X>   as --b\n  --c C, -d C\n  {e,f}\n", "  --a X  or --c\n  e  words\n"),
        ["--c", "-d", "f"],
        "flags",
    )
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "self.txt")
        with open(path, "w", encoding="utf-8") as f:
            f.write(
                "### code and text\n$ kafka-topics --version\n! with --frobnicate\n### same\n$ kafka-topics --version\n"
                "### no longer\n$ kafka-topics --version\n! differs: it does not\n"
                "### absent\n$ kafka-frobnicate --version\n"
                "@topic a\n"
                "### still running\n$ kafka-console-consumer --bootstrap-server {broker} --topic a\n! seconds 5\n"
                "! drop ^Processed a total of .*\\n\n"  # said or not said before the process has ended
                "### retried\n$ kafka-topics --version\n! with --frobnicate\n! retry: to count the retries\n"
                "@everyday ends\n### not run\n$ kafka-topics --version\n! with --frobnicate\n"
            )
        arguments.brokers, arguments.everyday = "cordwood", True
        comparison = compare(arguments, [path])
    counts = comparison.counts[("self", "cordwood")]
    harness.check_equal(
        counts,
        {"different": 2, "equal": 2, "equal after all": 1, "not ours": 1, "retries": Comparison.MAX_RETRIES},
        "verdicts",
    )
    harness.check(comparison.report(), "a difference must make the run fail")
    with tempfile.TemporaryDirectory() as folder:
        tools = KafkasTools(folder)
        tools.tools.kill()
        code, _, _ = tools.run(["kafka-topics", "--version"], "", 60)
        harness.check(str(code).startswith("none: "), f"a process that has ended: {code}")
        harness.check_equal(tools.run(["kafka-topics", "--version"], "", 60), (0, "4.4.0\n", ""), "its successor")
        tools.close()
    print("self-test: differences are found")
