"""Turns the last stage of the Containerfile into the `config` object of an OCI image."""

import json
import shlex
from pathlib import Path
from typing import Any

from common import PackagingError

NANOSECONDS = {"s": 10**9, "m": 60 * 10**9}


def read_config(containerfile: Path) -> dict[str, Any]:
    """Handles only the instructions that our Containerfile uses, and rejects the others."""
    lines = [line for line in containerfile.read_text().splitlines() if line.strip() and not line.startswith("#")]
    instructions = [line.split(maxsplit=1) for line in "\n".join(lines).replace("\\\n", " ").splitlines()]
    last_stage = max(index for index, (name, _) in enumerate(instructions) if name == "FROM")
    config: dict[str, Any] = {}
    for name, value in instructions[last_stage:]:
        match name:
            case "FROM" if value == "scratch":
                pass
            case "COPY" if value == "--from=build /rootfs/ /":
                pass  # image.root_file_system() provides these files.
            case "ENV":
                config.setdefault("Env", []).extend(shlex.split(value))
            case "LABEL":
                config.setdefault("Labels", {}).update(pair.split("=", 1) for pair in shlex.split(value))
            case "USER":
                config["User"] = value
            case "WORKDIR":
                config["WorkingDir"] = value
            case "EXPOSE":
                config["ExposedPorts"] = {f"{port}/tcp": {} for port in value.split()}
            case "VOLUME":
                config["Volumes"] = {path: {} for path in json.loads(value)}
            case "ENTRYPOINT" | "CMD":
                config[name.capitalize()] = json.loads(value)
            case "HEALTHCHECK":
                config["Healthcheck"] = _health_check(value)
            case _:
                raise PackagingError(f"{containerfile}: add support for `{name} {value}` to {Path(__file__).name}")
    return config


def _health_check(value: str) -> dict[str, Any]:
    options, _, command = value.partition("CMD")
    check: dict[str, Any] = {"Test": ["CMD", *json.loads(command)]}
    for option in options.split():
        name, _, setting = option.removeprefix("--").partition("=")
        number = int(setting) if name == "retries" else int(setting[:-1]) * NANOSECONDS[setting[-1]]
        check[name.title().replace("-", "")] = number
    return check
