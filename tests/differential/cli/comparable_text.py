"""Removes what differs from run to run from the output of a command: times, ids, ports, stack frames and the like."""

import re

OPTION_TABLE = re.compile(r"^(Option\s+(\(\* = required\)\s+)?Description|options:|usage: |  (-\w, )?--[a-z])")
COMMON = [
    (r"\b(perf-consumer|console-consumer)-\d+\b(?!-[0-9a-f]{4}-)", r"\1-‹n›"),
    (r"^\[\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}\]", "[‹time›]"),
    (r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}", "‹uuid›"),
    (
        r"(?<![\w./-])[A-Za-z0-9_-]{22}(?![\w-])",
        lambda m: "‹id›" if re.search(r"[A-Z0-9]", m.group()) and re.search("[a-z]", m.group()) else m.group(),
    ),
    (r"\b1(?!700000)[789]\d{11}\b", "‹now›"),
    (r"(clientId=(?:adminclient|producer|consumer)(?:-[\w.-]*?)?)-\d+\b", r"\1-‹n›"),
    (r"\bclientId=admin-\d+\b", "clientId=admin-‹n›"),
    (r"\b(adminclient|producer|consumer-[\w.-]+)-\d+\b", r"\1-‹n›"),
    (r"with correlation id \d+", "with correlation id ‹n›"),  # counts the requests of Java's client
    (r"tries=\d+", "tries=‹n›"),
    (r"after \d+ attempt\(s\)", "after ‹n› attempt(s)"),
    (r"(deadlineMs|nextAllowedTryMs)=\d+", r"\1=‹n›"),
    (r"timed out at \d+", "timed out at ‹n›"),
    # Java's client has two texts for this timeout: one for a call that waits for a retry, and one for a call in flight.
    (r"Timed out waiting for a node assignment\. Call: (\w+\(api=METADATA\))", r"‹time-out of \1›"),
    (r"Call\(callName=(\w+\(api=METADATA\)),[^\n]*? attempt\(s\)", r"‹time-out of \1›"),
    (r"[0-9a-f]{3,16}(?=\) ?:)", lambda m: m.group()),
    (r"(\.[A-Z]\w+(?:\$\d+|\$\$Lambda\S*?)?)@[0-9a-f]{4,8}\b", r"\1@‹hash›"),
]


# Lists that Kafka's tools make of sets whose order changes with every process.
SETS = [
    r"takes (?:one of these|the following) options: (.*)$",
    r"takes at most one of these options: (.*)$",
    r"requires one of the following scenarios: \[(.*)\]$",
    r"only accepts one of (.*)$",
    r"Valid (?:states|types) are: (.*)$",
    r"^SCRAM credential configs for user-principal '.*' are (.*)$",  # the broker's
    r"only supports operations \[(.*)\]$",
    r"Option\(s\) \[(.*)\] are unavailable",
    r'^Option combination "\[(.*)\]" can\'t be used',
]


def with_sorted_sets(text):
    for pattern in SETS:
        text = re.sub(
            pattern,
            lambda m: m.group().replace(m.group(1), ", ".join(sorted(re.split(r", | and ", m.group(1))))),
            text,
            flags=re.M,
        )
    return text


def without_frames(text):
    lines = [
        line
        for line in text.split("\n")
        if not re.match(r"^\s+(at \S+\(.*\)|\.\.\. \d+ (more|common frames omitted))$", line)
    ]
    return "\n".join(lines)


def without_option_help(text, asks_for_help):
    """Option tables and usage blocks are ours in form: only that and where they stand is compared."""
    lines = text.split("\n")
    for i, line in enumerate(lines):
        if not OPTION_TABLE.match(line):
            continue
        if asks_for_help:
            return "‹help›\n"
        error = next((j for j in range(i, len(lines)) if re.match(r"^\S+:\s+error:", lines[j])), None)
        if line.startswith("usage: ") and error is not None:
            end = next((j for j in range(error, len(lines)) if lines[j] == ""), len(lines))
            said = re.sub(r"\s", "", "".join(lines[error:end]))  # broken at 75 columns and justified
            return "\n".join([*lines[:i], "‹usage lines›", said, *lines[end:]])
        return "\n".join([*lines[:i], "‹option help›", ""])
    return text


def collapsed(text):
    """Lines of the log that repeat, each with the exception below it: how often depends on time."""
    entries = []
    for line in text.split("\n"):
        of_log = entries and entries[-1].startswith("[‹time›]")
        exception = re.match(r"(org\.apache\.kafka|java)\.[\w.$]+(Exception|Error)\b", line)
        if of_log and (line.startswith("Caused by: ") or exception and "\n" not in entries[-1]):
            entries[-1] += "\n" + line
        else:
            entries.append(line)
    kept = []
    for entry in entries:
        if not (entry.startswith("[‹time›]") and entry in kept[-4:]):
            kept.append(entry)
    return "\n".join(kept)


def normal(text, side, case):
    if "unordered" in case.marks:
        text = text.replace("}{", "}\n{")  # formatters of internal topics end no lines
    for port, name in side.ports:
        text = re.sub(rf"\b{port}\b", name, text)
    for folder in side.folders:
        text = text.replace(folder, "‹dir›")
    for pattern, by in COMMON:
        text = re.sub(pattern, by, text, flags=re.M)
    for pattern in case.drops:
        text = re.sub(pattern, "", text, flags=re.M)
    for pattern in case.masks:
        text = re.sub(pattern, "‹masked›", text, flags=re.M)
    text = with_sorted_sets(text)
    asks = "--help" in case.words or "-h" in case.words or len(case.words) == 1
    text = collapsed(without_option_help(without_frames(text), asks))
    if "unordered" in case.marks:
        lines = text.split("\n")
        text = "\n".join(sorted(set(lines) if "distinct" in case.marks else lines))
    return text
