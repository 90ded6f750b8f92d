"""The commands, flags, settings, metrics, and HTTP, Python and Java APIs of every release are still there."""

import re
import sys
from pathlib import Path

import harness
import pytest

COMPAT = Path(harness.ROOT) / "tests/compat"
sys.path.insert(0, str(COMPAT))
import control_api  # noqa: E402
import interfaces  # noqa: E402
import java_api  # noqa: E402


@pytest.fixture(scope="module")
def current():
    return interfaces.interfaces(harness.binary())


@pytest.mark.parametrize("kind", ["command", "setting", "http", "metric", "python", "java", "control"])
def test_every_released_interface_is_still_there(kind, current):
    lines = [line for path in COMPAT.glob("interfaces-*.txt") for line in path.read_text().splitlines()]
    released = {line for line in lines if line.startswith(f"{kind} ")}
    assert released
    assert sorted(released - current) == []


@pytest.mark.parametrize(
    ("changed", "breaks"),
    [
        (lambda a, b=1, *, c=2, added=3: None, False),
        (lambda a, b=1, c=2: None, False),
        (lambda a, b=1: None, True),
        (lambda renamed, b=1, *, c=2: None, True),
        (lambda a, added=3, b=1, *, c=2: None, True),
        (lambda a, *, b=1, c=2: None, True),
        (lambda a, b=9, *, c=2: None, True),
        (lambda a, b=1, *, c=2, added: None, True),
    ],
)
def test_the_comparison_finds_changed_signatures(changed, breaks):
    released = set(interfaces.signature("f", lambda a, b=1, *, c=2: None))
    assert bool(released - set(interfaces.signature("f", changed))) == breaks


JAVA_CLASS = "public class A implements Cloneable { public A() {} public void f(int... a) {} }"
JAVA_ANNOTATION = "public @interface A { int n() default 1; }"
# The released source, a text in it, the replacement, and whether that breaks users.
JAVA_CHANGES = {
    "new_method": (JAVA_CLASS, "public A", "public void g() {} public A", False),
    "renamed_parameter": (JAVA_CLASS, " a)", " b)", False),
    "renamed_method": (JAVA_CLASS, " f(", " g(", True),
    "other_parameter": (JAVA_CLASS, "int...", "long...", True),
    "no_varargs": (JAVA_CLASS, "...", "[]", True),
    "other_result": (JAVA_CLASS, "void f(int... a) {", "A f(int... a) { return this;", True),
    "checked_exception": (JAVA_CLASS, "a)", "a) throws Exception", True),
    "static_method": (JAVA_CLASS, "void", "static void", True),
    "hidden_constructor": (JAVA_CLASS, "public A", "A", True),
    "hidden_class": (JAVA_CLASS, "public class", "class", True),
    "final_class": (JAVA_CLASS, "class", "final class", True),
    "lost_interface": (JAVA_CLASS, "implements Cloneable", "", True),
    "optional_element": (JAVA_ANNOTATION, "}", "int m() default 0; }", False),
    "required_element": (JAVA_ANNOTATION, "}", "int m(); }", True),
    "other_default": (JAVA_ANNOTATION, "1", "2", True),
}


def test_the_comparison_finds_changed_java_classes(tmp_path):
    for name, (source, old, new, _) in JAVA_CHANGES.items():
        for version, text in {"released": source, "changed": source.replace(old, new)}.items():
            (tmp_path / version / name).mkdir(parents=True)
            (tmp_path / version / name / "A.java").write_text(f"package {name}; {text}")
    lost = java_api.facts(tmp_path / "released") - java_api.facts(tmp_path / "changed")
    breaking = {name for name, (*_, breaks) in JAVA_CHANGES.items() if breaks}
    assert {re.match(r"java (\w+)", fact)[1] for fact in lost} == breaking


@pytest.mark.parametrize(
    ("changed", "breaks"),
    [
        ([{"id": 7, "count": 1, "added": None}], False),
        ([{"id": 1}], True),
        ([{"id": "1", "count": 1}], True),
        ([{"id": 1, "count": None}], True),
        ({"rules": [{"id": 1, "count": 1}]}, True),
    ],
)
def test_the_comparison_finds_changed_responses(changed, breaks):
    released = set(control_api.json_facts("response", [{"id": 1, "count": 1}]))
    assert bool(released - set(control_api.json_facts("response", changed))) == breaks


def test_the_listing_calls_every_documented_control_route(current):
    page = Path(harness.ROOT, "docs/reference/control-api.md").read_text()
    routes = re.findall(r"^\| `((?:GET|POST) /\S+)`", page, re.MULTILINE)
    assert routes
    for route in routes:
        pattern = re.sub("NAME|ID", "[^/ ]+", route)
        assert any(re.match(rf"control \w+ {pattern} .*status 200", fact) for fact in current), route
