"""What all tests and benchmarks in Python share: the programs under test, ports, folders and single-node brokers.

Cordwood and Apache Kafka have the same interface, so a test can run against either. Both are a processes.Process, which
fails the test if a broker crashes or leaks.
Environment: CORDWOOD_BINARY (the broker), CORDWOOD_RELEASE_BINARY (a broker without sanitizers), CORDWOOD_KAFKA_LIBS
(Apache Kafka's jars), CORDWOOD_AVRO_LIBS (Apache Avro's jars), CORDWOOD_VENV, CORDWOOD_NODE.
"""
import contextlib
import os
import random
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import traceback

import processes
from checks import SKIP_EXIT_CODE, TIMEOUT_SECONDS, TestFailure, check, check_equal, skip, skip_if, skip_part, wait_until  # noqa: F401
from processes import Process

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
# Set by `./dev test long`. Without it, a test with a large matrix runs a sample of its cases.
LONG = bool(os.environ.get("CORDWOOD_LONG"))
DEFAULT_BINARY = os.path.join(ROOT, "build/dev/cordwood")


def binary():
    return os.path.abspath(os.environ.get("CORDWOOD_BINARY", DEFAULT_BINARY))


def release_binary():
    """The binary without sanitizers, for tests that limit or measure memory."""
    return os.path.abspath(os.environ.get("CORDWOOD_RELEASE_BINARY", DEFAULT_BINARY))


def kafka_libs():
    libs = os.environ.get("CORDWOOD_KAFKA_LIBS", os.path.join(ROOT, "build/tools/kafka-libs"))
    if not os.path.isdir(libs):
        sys.exit(f"no Apache Kafka in {libs}: run ./dev test, or set CORDWOOD_KAFKA_LIBS")
    return libs


def avro_libs():
    libs = os.environ.get("CORDWOOD_AVRO_LIBS", os.path.join(ROOT, "build/tools/avro-libs"))
    if not os.path.isdir(libs):
        sys.exit(f"no Apache Avro in {libs}: run ./dev test, or set CORDWOOD_AVRO_LIBS")
    return libs


def python_with_clients():
    return os.path.join(os.environ.get("CORDWOOD_VENV", os.path.join(ROOT, "build/tools/venv")), "bin/python")


def node_modules():
    return os.path.join(os.environ.get("CORDWOOD_NODE", os.path.join(ROOT, "build/tools/node")), "node_modules")


def free_ports(count):
    """Returns a range of ports that no other call returns, in any process, until this process exits.

    The ports are below the ephemeral range. Otherwise any outgoing connection could take one while its broker is down.
    """
    while True:
        first = random.randrange(12000, 32000)
        ports = range(first, first + count)
        with contextlib.ExitStack() as stack:
            # The name of an abstract socket serves as a lock. Like a port, it belongs to the network namespace.
            reservations = {port: stack.enter_context(socket.socket(socket.AF_UNIX)) for port in ports}
            probes = {port: stack.enter_context(socket.socket()) for port in ports}
            try:
                for port in ports:
                    reservations[port].bind(f"\0cordwood-test-port-{port}")
                    probes[port].bind(("127.0.0.1", port))
            except OSError:
                continue
            for reservation in reservations.values():
                reservation.detach()  # The descriptor stays open.
            return ports


def free_port():
    return free_ports(1)[0]


@contextlib.contextmanager
def workspace(name):
    """A folder that is removed afterwards; kept, and named, when the test fails. Its brokers are closed first."""
    folder = tempfile.mkdtemp(prefix=f"cordwood-{name}-")
    try:
        yield folder
        processes.close_all(p for p in processes.running() if str(p.log).startswith(folder + os.sep))
    except BaseException as failure:
        if isinstance(failure, SystemExit) and failure.code == SKIP_EXIT_CODE:
            shutil.rmtree(folder, ignore_errors=True)
        else:
            print(f"the files of this test are kept in {folder}", file=sys.stderr)
        raise
    shutil.rmtree(folder, ignore_errors=True)


class Broker(Process):
    """A single node on 127.0.0.1. Changes to `dirs`, `overrides` and `wrapper` take effect at the next start.

    `wrapper` is a command such as prlimit. It must execute the broker in its own process, so that signals reach it.
    """

    def __init__(self, folder, log_dirs, overrides, name):
        super().__init__(os.path.join(folder, f"{name}.log"))
        self.folder = folder
        self.name = name
        self.dirs = log_dirs or [os.path.join(folder, "data")]
        self.overrides = overrides or {}
        self.wrapper = []

    def address(self):
        return f"127.0.0.1:{self.port}"


class Cordwood(Broker):
    ready_pattern = r"ready in .*?PLAINTEXT://127\.0\.0\.1:(\d+).*\n"
    program = ""  # By default binary().

    def __init__(self, folder, log_dirs=None, overrides=None, port=0, name="cordwood"):
        super().__init__(folder, log_dirs, overrides, name)
        self.wanted_port = port

    def command(self):
        settings = {"log.dirs": ",".join(self.dirs), "listeners": f"PLAINTEXT://127.0.0.1:{self.wanted_port}",
                    **self.overrides}
        overrides = [word for key, value in settings.items() for word in ("--override", f"{key}={value}")]
        return [*self.wrapper, self.program or binary(), "broker", *overrides]

    def start(self, seconds=TIMEOUT_SECONDS):
        self.port = int(self.launch(self.command(), self.ready_pattern, seconds)[1])
        return self

    def inspector_port(self):
        found = re.search(r"inspector at http://127\.0\.0\.1:(\d+)/", self.latest_output())
        check(found, f"the ready line names no inspector:\n{self.tail()}")
        return int(found[1])


class Inspect(Process):
    """`cordwood inspect` on a free port. start() sets `port`, `url` and `token`, which is None unless one is printed."""

    def __init__(self, folder, directory, *options):
        super().__init__(os.path.join(folder, f"inspect-{os.path.basename(directory)}.log"))
        self.arguments = ["inspect", directory, "--port", "0", *options]

    def start(self, seconds=TIMEOUT_SECONDS):
        match = self.launch([binary(), *self.arguments], r"shown at http://[^:]+:(\d+)/(?:\?token=(\w+))?\s", seconds)
        self.port, self.token = int(match[1]), match[2]
        self.url = f"http://127.0.0.1:{self.port}"
        return self


def cordwood(*args, check=True, **options):
    """Runs a command and returns the CompletedProcess. `options` go to subprocess.run.

    A crash always fails the test. With check=True, so does any exit code other than 0.
    """
    options = {"capture_output": True, "text": True, "timeout": TIMEOUT_SECONDS, **options}
    options["env"] = processes.with_sanitizer_options(os.environ if options.get("env") is None else options["env"])
    done = subprocess.run([binary(), *map(str, args)], check=False, **options)
    if done.returncode < 0 or processes.has_crashed(done.returncode, str(done.stderr)) or (check and done.returncode):
        raise TestFailure(f"cordwood {args} exited with {done.returncode}:\n{done.stdout}\n{done.stderr}")
    return done


def tool(*args, stdin=None):
    """Runs a command that must succeed, and returns its output."""
    return cordwood(*args, input=stdin).stdout


JAVA = ["java", "-Xmx768m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto"]
# Made by tests/oracle/archive_classes.py. Where it does not fit, as with another class path, Java does without and must not say so.
CLASS_ARCHIVE = os.path.join(ROOT, "build/tools/kafka-classes.jsa")
if os.path.exists(CLASS_ARCHIVE):
    JAVA += [f"-XX:SharedArchiveFile={CLASS_ARCHIVE}", "-Xlog:cds*=off"]
QUIET = ["-Dorg.slf4j.simpleLogger.defaultLogLevel=error"]
VERBOSE = ["-Dorg.slf4j.simpleLogger.defaultLogLevel=info"]


def java_command(main, *args, jvm=JAVA, options=QUIET, libs=None, classpath=()):
    """Returns the command line for a class of Apache Kafka, whose jars are in `libs`."""
    return [*jvm, *options, "-cp", ":".join([f"{libs or kafka_libs()}/*", *classpath]), main, *args]


class Kafka(Broker):
    """Apache Kafka 4.4.0, combined broker and controller, on a directory that is formatted already (or see format)."""

    ready_pattern = "Kafka Server started"
    clean_exit_codes = (0, 143)  # The JVM exits with 143 on SIGTERM.
    stops_on_close = False
    jvm = JAVA

    def __init__(self, folder, log_dirs=None, overrides=None, name="kafka"):
        super().__init__(folder, log_dirs, overrides, name)

    def write_properties(self):
        self.port = self.port or free_port()
        self.controller_port = controller = free_port()
        settings = {
            "node.id": "1", "process.roles": "broker,controller", "log.dirs": ",".join(self.dirs),
            "listeners": f"PLAINTEXT://127.0.0.1:{self.port},CONTROLLER://127.0.0.1:{controller}",
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.port}",
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "controller.quorum.bootstrap.servers": f"127.0.0.1:{controller}",
            "offsets.topic.replication.factor": "1", "transaction.state.log.replication.factor": "1",
            "transaction.state.log.min.isr": "1", "share.coordinator.state.topic.replication.factor": "1",
            "share.coordinator.state.topic.min.isr": "1", "group.initial.rebalance.delay.ms": "0", **self.overrides}
        path = os.path.join(self.folder, f"{self.name}.properties")
        with open(path, "w", encoding="ascii") as f:
            f.writelines(f"{k}={v}\n" for k, v in settings.items())
        return path

    def format(self, cluster_id="Q29yZHdvb2RUZXN0MDAwMQ", release="4.0-IV3"):
        done = java("kafka.tools.StorageTool", "format", "--standalone", "-t", cluster_id, "-c", self.write_properties(),
                    "--release-version", release)
        check_equal(done.returncode, 0, f"kafka-storage format: {done.stdout} {done.stderr}")
        return self

    def command(self):
        return [*self.wrapper, *java_command("kafka.Kafka", self.write_properties(), jvm=self.jvm, options=VERBOSE)]


def java(main, *args, timeout=TIMEOUT_SECONDS, classpath=(), stdin=None):
    """Runs a class of Apache Kafka (or a single .java file of ours) and returns the CompletedProcess."""
    command = java_command(main, *args, classpath=classpath)
    return subprocess.run(command, capture_output=True, text=True, timeout=timeout, input=stdin)


def dump_log(files, *options):
    """kafka-dump-log over the files: stdout and stderr."""
    done = java("org.apache.kafka.tools.DumpLogSegments", "--files", ",".join(files), *options)
    return done.stdout, done.stderr


def run(main):
    """Runs a script test's main, closes the brokers that still run, and turns the outcome into the exit code."""
    try:
        main()
        processes.close_remaining()
    except Exception as failure:  # pylint: disable=broad-except
        if not isinstance(failure, TestFailure):
            traceback.print_exc()
        processes.exit_with_failure(str(failure))
    print("passed")
