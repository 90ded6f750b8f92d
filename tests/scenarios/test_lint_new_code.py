"""Each check of tools/lint_new_code.py can fail, and the list of exempt files cannot grow."""

import shutil

import lint_new_code as lint
import pytest

LOCKED_COUNTER = """struct __attribute__((capability("mutex"))) Lock {};
Lock lock;
int counter __attribute__((guarded_by(lock)));

int read() {
  return counter;
}
"""
RAW_TYPE = "class A {\n  java.util.List list;\n}\n"


@pytest.fixture
def tree(tmp_path):
    for name in (".clang-format", ".clang-tidy", "ruff.toml"):
        shutil.copy(lint.ROOT / name, tmp_path)
    return tmp_path


def findings_for(tree, path, text):
    (tree / path).parent.mkdir(parents=True, exist_ok=True)
    (tree / path).write_text(text)
    if path.endswith(".java"):
        return "\n".join(lint.check_java(tree, [path]))
    found = lint.check_python(tree, [path]) if path.endswith(".py") else lint.check_cpp(tree, tree, [path])
    return "\n".join(found)


@pytest.mark.parametrize(
    ("path", "text", "finding"),
    [
        ("src/io/a.cc", "int  answer = 42;\n", "clang-format-violations"),
        ("src/io/a.cc", "bool same(int a) {\n  return a == a;\n}\n", "misc-redundant-expression"),
        ("src/io/a_test.cc", "bool same(int a) {\n  return a == a;\n}\n", "misc-redundant-expression"),
        ("src/io/a.h", "inline bool same(int a) {\n  return a == a;\n}\n", "misc-redundant-expression"),
        ("src/io/a.cc", LOCKED_COUNTER, "requires holding mutex"),
        ("tests/test_a.py", "import os\n", "F401"),
        ("tools/a.py", "answer  = 42\n", "+answer = 42"),
        ("tools/a.py", "def same(a):\n    return a\n", "no-untyped-def"),
        ("tests/A.java", "class A  {}\n", "./dev fmt would change"),
        ("java/src/test/A.java", RAW_TYPE, "[rawtypes]"),
        ("examples/spring-kafka/A.java", RAW_TYPE, "[rawtypes]"),
        ("java/src/main/A.java", "public interface A {}\n", "no comment"),
    ],
)
def test_a_check_fails(tree, path, text, finding):
    assert finding in findings_for(tree, path, text)


def test_tests_need_no_type_annotations(tree):
    assert findings_for(tree, "tests/test_a.py", "def same(a):\n    return a\n") == ""


def test_clean_java_passes(tree):
    assert findings_for(tree, "java/src/main/A.java", "/** A comment. */\npublic interface A {}\n") == ""


def test_a_cached_pass_does_not_hide_a_later_finding(tree):
    assert findings_for(tree, "src/io/a.cc", "bool same(int a, int b) {\n  return a == b;\n}\n") == ""
    assert "redundant" in findings_for(
        tree, "src/io/a.cc", "bool same(int a, int b) {\n  return b == a || a == a;\n}\n"
    )


def test_the_exemptions_cannot_grow_but_can_move_and_shrink(tree):
    listed = (lint.ROOT / lint.EXEMPT_LIST).read_text()
    rows = [f"{line.split()[0]} -" for line in listed.splitlines() if not line.startswith("#")]
    (tree / "tools").mkdir()
    (tree / "tools/moved.py").touch()
    (tree / "tools/added.py").touch()
    (tree / "tools/Added.java").touch()

    def read(*lines):
        (tree / lint.EXEMPT_LIST).write_text("\n".join(lines))
        return lint.read_exemptions(tree)

    exempt, findings = read(rows[0].replace(" -", " tools/moved.py"), *rows[1:])
    assert (lint.new_files(tree, exempt), findings) == (["tools/Added.java", "tools/added.py"], [])
    assert "cannot be exempted" in read(*rows, "tools/added.py")[1][0]
    assert "does not exist" in read(rows[0].replace(" -", " tools/missing.py"), *rows[1:])[1][0]
