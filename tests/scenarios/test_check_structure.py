"""Each rule of tools/check_structure.py can fail."""

import runpy
from pathlib import Path

import harness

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
