"""Fixtures for the tests that count allocations and system calls. See docs/contributing/developing.md."""

import contextlib
import platform
import shutil
import tempfile
from pathlib import Path

import harness
import probes
import pytest
from traced_broker import TracedBroker, build_preloads


def pytest_addoption(parser):
    parser.addoption(
        "--stacks",
        type=int,
        nargs="?",
        const=6,
        default=0,
        metavar="DEPTH",
        help="print the stack of each distinct allocation and system call",
    )


@pytest.fixture(scope="session")
def stack_depth(request):
    return request.config.getoption("--stacks", 0)


@pytest.fixture(scope="session")
def preloads():
    if platform.machine() != "x86_64":
        pytest.skip("the tracer knows only the registers of x86-64")
    harness.skip_if(probes.why_no_ptrace())
    folder = Path(tempfile.mkdtemp(prefix="cordwood-preloads-"))
    build_preloads(folder)
    yield folder
    shutil.rmtree(folder)


@pytest.fixture
def start_traced(tmp_path_factory, monkeypatch, preloads, stack_depth):
    """start_traced(settings=None, planted=None, with_stacks=False): a TracedBroker on the binary without sanitizers."""
    monkeypatch.setenv("CORDWOOD_BINARY", harness.release_binary())
    with contextlib.ExitStack() as brokers:

        def start(settings=None, planted=None, with_stacks=False):
            libraries = [preloads / "manual_clock.so", *([preloads / "planted_costs.so"] if planted else [])]
            environment = {"PLANTED_COST": planted} if planted else {}
            folder = tmp_path_factory.mktemp("broker")
            broker = TracedBroker(folder, libraries, settings or {}, environment, with_stacks or stack_depth > 0)
            return brokers.enter_context(broker).start()

        yield start
