"""Each rule of tools/check_structure.py can fail."""

import runpy
from pathlib import Path

import harness
import pytest

check_structure = runpy.run_path(str(Path(harness.ROOT, "tools/check_structure.py")))["check_structure"]


def test_a_folder_holds_at_most_40_files():
    assert check_structure({f"net/{number}.h": "" for number in range(40)}) == []
    [finding] = check_structure({f"net/{number}.h": "" for number in range(41)})
    assert "src/net: 41 files" in finding


def test_a_class_and_its_nested_classes_are_implemented_in_at_most_two_files():
    sources = {name: "namespace cordwood {\nResult<int> Log::read() {}\n}" for name in ("io/a.cc", "io/b.cc")}
    assert check_structure(sources) == []
    [finding] = check_structure({**sources, "io/c.cc": "namespace cordwood {\nvoid Log::Impl::flush() {}\n}"})
    assert "cordwood::Log is implemented in io/a.cc, io/b.cc, io/c.cc" in finding


def test_includes_do_not_point_upwards():
    assert check_structure({"storage/manager/a.h": '#include "storage/log/b.h"'}) == []
    [finding] = check_structure({"storage/log/b.h": '#include "storage/manager/a.h"'})
    assert "storage/manager/a.h is in a higher layer" in finding


def test_every_folder_and_file_of_the_broker_has_a_rank():
    assert check_structure({"broker/produce/a.h": "", "broker/view.cc": "", "broker/a_test.cc": ""}) == []
    findings = check_structure({"broker/new/a.h": "", "broker/new/a.cc": "", "broker/other.h": ""})
    assert [finding.partition(" has no rank")[0] for finding in findings] == ["src/broker/new", "src/broker/other.h"]


@pytest.mark.parametrize(
    ("lower", "higher"),
    [
        ("broker/exchange.h", "broker/pipeline/a.h"),
        ("broker/metadata/a.h", "broker/security/a.h"),
        ("broker/replication/leader/a.h", "broker/fetch/a.h"),
        ("broker/produce/a.h", "broker/view.h"),
        ("broker/broker.h", "broker/lifecycle/a.h"),
    ],
)
def test_the_broker_has_layers(lower, higher):
    assert check_structure({higher: f'#include "{lower}"'}) == []
    [finding] = check_structure({lower: f'#include "{higher}"'})
    assert f"{higher} is in a higher layer" in finding


def test_nothing_below_the_handlers_includes_the_broker():
    text = '#include "broker/broker.h"'
    assert check_structure({"broker/handlers/01_fetch.cc": text, "broker/fetch/a_test.cc": text}) == []
    [finding] = check_structure({"broker/fetch/a.cc": text})
    assert "pass in the parts" in finding


@pytest.mark.parametrize("name", ["fetch_wait.cc", "01_fetch.h", "forwarding/19_create_topics.cc"])
def test_the_folder_of_the_handlers_holds_only_handlers(name):
    allowed = ["01_fetch.cc", "01_fetch_test.cc", "api_table.h", "requests_testing.h"]
    [finding] = check_structure({f"broker/handlers/{file}": "" for file in [*allowed, name]})
    assert f"{name} is not a handler" in finding


@pytest.mark.parametrize("path", ["broker/fetch/a.cc", "node/node.cc"])
def test_only_listed_files_ask_for_the_role(path):
    text = "if (config.is_cluster_member) return;"
    assert check_structure({"broker/broker.cc": text, "broker/a_test.cc": text, "compat/broker/a.cc": text}) == []
    [finding] = check_structure({path: text})
    assert f"{path}: uses is_cluster_member" in finding
