"""Reads the files in cases/. The top of cli.py describes their syntax."""

import json
import os
import re
import shlex
import sys


class Case:
    def __init__(self, file, title, line):
        self.file = file
        self.title = title
        self.line = line
        self.words = []
        self.stdin = ""
        self.marks = {}
        self.everyday = True
        self.masks = []
        self.drops = []
        self.extra = []
        self.seconds = None

    def name(self):
        return f"{self.file}: {self.title}"


def step_of(file, number, words, text):
    """Returns a request for ToolRunner without its server, or a tuple for a step that needs no Java."""
    kind, rest = words[0], words[1:]
    options = dict(word.split("=", 1) for word in rest if re.match(r"^[\w.]+=", word))
    plain = [word for word in rest if not re.match(r"^[\w.]+=", word)]
    if kind == "topic":
        partitions = int(options.pop("partitions", 1))
        return {"step": "topic", "name": plain[0], "partitions": partitions, "configs": options}
    if kind == "records":
        json_at = text.find("{")
        if json_at >= 0:
            records = [json.loads(text[json_at:])]
        else:
            records = [{"value": f"value {i}"} for i in range(int(options["count"]))]
            for i, record in enumerate(records):
                if "from" in options:
                    record["timestamp"] = int(options["from"]) + i * int(options.get("step", "1000"))
        return {"step": "records", "topic": plain[0], "partition": int(plain[1]), "records": records}
    if kind == "delete_records":
        return {"step": kind, "topic": plain[0], "partition": int(plain[1]), "before": int(options["before"])}
    if kind == "commit":
        offsets = [[t, *map(int, numbers)] for t, *numbers in (w.split(":") for w in plain[1:] if w != "assigned")]
        return {"step": kind, "group": plain[0], "offsets": offsets, "subscribed": "assigned" not in plain}
    if kind == "member":
        step = {
            "step": kind,
            "group": plain[0],
            "topics": plain[1:],
            "client": options.get("client", "console-consumer"),
            "protocol": options.get("protocol", "classic"),
        }
        return {**step, **({"instance": options["instance"]} if "instance" in options else {})}
    if kind == "leave":
        return {"step": kind, "group": plain[0]}
    if kind == "transaction":
        records = [{"value": plain[3]}] if len(plain) > 3 else []
        where = {"topic": plain[1], "partition": int(plain[2])} if len(plain) > 2 else {}
        return {"step": kind, "transactional_id": plain[0], "records": records, **where}
    if kind == "file":
        name, _, content = text.partition(" ")[2].partition(" ")
        return (
            "file",
            name,
            content.encode().decode("unicode_escape").encode("latin-1", "backslashreplace").decode("utf-8", "replace"),
        )
    if kind == "remove":
        return ("remove", plain[0])
    if kind == "wait":
        return ("wait", int(plain[0]))
    if kind == "only":
        return ("only", plain[0].rstrip(":"))
    if kind == "everyday":  # "@everyday ends"
        return ("everyday ends",)
    sys.exit(f"{file}:{number}: no step '{kind}'")


def logical_lines(path):
    with open(path, encoding="utf-8") as f:
        number, begun = 0, None
        for i, line in enumerate(f, 1):
            line = line.rstrip("\n")
            if begun is None:
                number, begun = i, line
            else:
                begun += line.lstrip()
            if begun[:1] in "@$" and begun.endswith("\\"):
                begun = begun[:-1]
                continue
            yield number, begun
            begun = None


def broker_settings(path):
    """The settings of the file's @broker lines, as sorted pairs."""
    words = [word for _, line in logical_lines(path) if line.startswith("@broker ") for word in line.split()[1:]]
    return tuple(sorted(tuple(word.split("=", 1)) for word in words))


def read_cases(path):
    """The file's steps and cases in order."""
    file = os.path.basename(path)[: -len(".txt")]
    items, title, masks, case, everyday = [], None, [], None, True
    for number, line in logical_lines(path):
        if line.startswith("### "):
            title, case = line[4:], None
        elif line.startswith("@mask "):
            masks.append(line[len("@mask ") :])
        elif line.startswith("@broker "):
            continue  # see broker_settings()
        elif line.startswith("@"):
            case = None
            items.append(step_of(file, number, line[1:].split(), line[1:]))
            if items[-1] == ("everyday ends",):
                items.pop()
                everyday = False
        elif line.startswith("$ "):
            case = Case(file, title or line[2:], number)
            case.words = shlex.split(line[2:])
            case.masks = list(masks)
            case.everyday = everyday
            items.append(case)
        elif line.startswith("<|"):
            case.stdin += line[2:]
        elif line.startswith("<"):
            case.stdin += line[1:].removeprefix(" ") + "\n"
        elif line.startswith("! ") and case is None:
            sys.exit(f"{path}:{number}: a mark before any case")
        elif line.startswith("! "):
            key, _, value = line[2:].partition(" ")
            if key == "mask":
                case.masks.append(value)
            elif key == "drop":
                case.drops.append(value)
            elif key == "seconds":
                case.seconds = int(value)
            elif key == "with":
                case.extra = value.split()
            elif key.rstrip(":") in (
                "slow",
                "together",
                "kafka",
                "cordwood",
                "unordered",
                "distinct",
                "differs",
                "retry",
            ):
                if not value and key not in ("slow", "together"):
                    sys.exit(f"{path}:{number}: '{key}' needs a reason")
                case.marks[key.rstrip(":")] = value or key
            else:
                sys.exit(f"{path}:{number}: no mark '{key}'")
        elif line and not line.startswith("#"):
            sys.exit(f"{path}:{number}: what is '{line}'?")
    return items
