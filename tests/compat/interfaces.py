"""Lists Cordwood's interfaces other than the C++ library, one fact per line. A release must keep every earlier fact.

    tests/with_clients.sh tests/compat/interfaces.py CORDWOOD_BINARY

Commands, flags and the control API come from the binary. The rest comes from this checkout: the tables from which the
settings and the inspector's API are compiled, the page of metrics that test_metrics_page.py compares with a broker, the
Python package and the Java library.
"""

import ast
import inspect
import re
import subprocess
import sys
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "python")]

import configuration_page  # noqa: E402
import control_api  # noqa: E402
import inspector_api  # noqa: E402
import java_api  # noqa: E402

import cordwood  # noqa: E402


def commands(binary):
    def completion(shell):
        return subprocess.run([binary, "completion", shell], capture_output=True, text=True, check=True).stdout

    for names, words in re.findall(r"^ +(\S+)\) words='(.*)' ;;$", completion("bash"), re.MULTILINE):
        name, *aliases = names.split("|")
        yield f"command {name}"
        yield from (f"command {name} is also called {alias}" for alias in aliases if alias.startswith("kafka-"))
        if name not in ("help", "man"):  # Their words are the names of the commands.
            yield from (f"command {name} {word}" for word in words.split())
    # Only the completion for fish has the one-letter flags.
    for name, letter in re.findall(r"_from ([\w-]+)' -l \S+ -s (\w)", completion("fish")):
        yield f"command {name} -{letter}"


def settings():
    for kind in ("broker", "topic", "group"):
        for key in configuration_page.read_keys(kind).values():
            yield f"setting {kind} {key.name}"
            if key.effect == "acted":
                yield f"setting {kind} {key.name} takes effect"


def json_fields(api, fields, path, parents=()):
    """Names fields by their paths, because the names of the structs are not part of the API."""
    for field in fields:
        name = f"{path}.{field.name}{'[]' if field.is_list else ''}"
        kind = {"sentence": "string"}.get(field.type, field.type)
        if kind in api.structs:
            yield f"{name}: object"
            if kind not in parents:
                yield from json_fields(api, api.structs[kind].fields, name, (*parents, kind))
        elif kind in api.enums:
            yield from (f"{name}: {value!r}" for value, _ in api.enums[kind].values)
        else:
            yield f"{name}: {kind}"


def http_api():
    api = inspector_api.parse((ROOT / "src/inspector/api.schema").read_text(), "api.schema")
    for endpoint in api.endpoints:
        route = f"http {endpoint.method} {endpoint.path}"
        yield route
        yield from json_fields(api, endpoint.parameters, f"{route} parameter")
        if not endpoint.media_types():
            yield from json_fields(api, api.structs[endpoint.answer].fields, f"{route} response")
        if endpoint.body:
            yield from json_fields(api, api.structs[endpoint.body].fields, f"{route} body")


def metrics():
    page = (ROOT / "docs/reference/monitoring.md").read_text()
    for name, kind, labels in re.findall(r"^\| `(\w+)` \| (counter|gauge|histogram) \|(.*?)\| \S", page, re.MULTILINE):
        yield f"metric {name}: {kind}"
        yield from (f"metric {name} has the label {label}" for label in re.findall(r"`(\w+)`", labels))


def signature(name, function):
    """The facts on which a call depends. A new optional parameter leaves all of them true."""
    required = []
    for position, parameter in enumerate(inspect.signature(function).parameters.values()):
        if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            yield f"{name} takes any {parameter.kind.description} argument"
            continue
        if parameter.kind != parameter.KEYWORD_ONLY:
            yield f"{name} takes {parameter.name} at position {position}"
        if parameter.kind != parameter.POSITIONAL_ONLY:
            yield f"{name} takes {parameter.name} by name"
        if parameter.default is not parameter.empty:
            yield f"{name} defaults to {parameter.name}={parameter.default!r}"
        else:
            required.append(parameter.name)
    yield f"{name} requires ({', '.join(required)})"


def python_class(name, cls):
    yield from (
        f"{name} derives from {base.__name__}" for base in cls.__mro__[1:-1] if not base.__name__.startswith("_")
    )
    for attribute, member in inspect.getmembers(cls):
        if attribute.startswith("_") and attribute not in ("__init__", "__enter__", "__exit__"):
            continue
        if isinstance(member, property):
            yield f"{name}.{attribute} is a property"
        elif inspect.isfunction(member):
            yield from signature(f"{name}.{attribute}", member)


def python_api():
    for name in cordwood.__all__:
        value = getattr(cordwood, name)
        yield from (python_class if inspect.isclass(value) else signature)(f"python cordwood.{name}", value)
    for node in ast.parse((ROOT / "python/cordwood/pytest_plugin.py").read_text()).body:
        if any(
            ast.unparse(decorator).startswith("pytest.fixture") for decorator in getattr(node, "decorator_list", [])
        ):
            yield f"python fixture {node.name}"
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    yield from (f"python script {name}" for name in project["scripts"])
    yield from (f"python pytest plugin {module}" for module in project["entry-points"]["pytest11"].values())


def interfaces(binary):
    of_binary = {*commands(binary), *control_api.facts(binary)}
    return {*of_binary, *settings(), *http_api(), *metrics(), *python_api(), *java_api.facts()}


if __name__ == "__main__":
    print("\n".join(sorted(interfaces(sys.argv[1]))))
