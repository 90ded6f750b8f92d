#!/usr/bin/env python3
"""Lint: what the compiler does not check about how the code is laid out.

  lint.py                 the layer table against every #include, banned calls, unfinished words (fast)
  lint.py --threads       clang's thread-safety analysis over every source file
  lint.py --tidy          clang-tidy 19 over every source file (slow)
  lint.py --all           all of them
--build DIR names a configured build directory: its generated headers and compile_commands.json are used.
--self-test proves that each rule can fail. Exit code 1 when anything was found; findings go to stdout.
"""
import argparse
import concurrent.futures
import json
import os
import re
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))

# Who may include whom (docs/contributing/ARCHITECTURE.md, "Layers"). A change of this table is argued in its commit.
LAYERS = {
    "base": set(),
    "io": {"base"},
    "record": {"base"},
    "protocol": {"base"},
    "security": {"base", "io", "protocol"},
    "storage": {"base", "io", "record"},
    "remote_log": {"base", "io", "record", "protocol", "security", "storage"},
    "net": {"base", "protocol", "security"},
    "broker": {"base", "io", "record", "protocol", "security", "storage", "remote_log"},
    "node": {"base", "io", "protocol", "security", "storage", "remote_log", "net", "broker"},
    "cordwood": {"base", "io", "record", "protocol", "storage", "broker", "node"},
    "client": {"base", "record", "protocol", "security", "net"},
    "command": {"base", "io"},
    "decoding": {"base", "io", "record", "security"},
    "datadir": {"base", "io", "record", "protocol", "storage", "remote_log", "broker", "decoding"},
    "cli": {"base", "io", "record", "protocol", "security", "client", "command", "decoding"},
    "offline": {"base", "io", "record", "protocol", "security", "storage", "remote_log", "broker", "client", "command",
                "decoding", "datadir"},
    "inspector": {"base", "io", "record", "protocol", "security", "storage", "remote_log", "broker", "client", "command",
                  "decoding", "datadir"},
    "server": None,  # sees everything
}
# Single headers beyond a row.
EXTRA = {
    ("cli", "broker/groups/group_records.h"),
    ("cli", "broker/groups/share_group_records.h"),
    ("cli", "broker/share_state/share_state_records.h"),
    ("cli", "broker/transactions/transaction_records.h"),
    # The JVM's options can name the proxy and the trust store of a remote store.
    ("datadir", "security/java_options.h"),
    # The inspector is a service behind the node's HTTP port. It does not see the Node or its Kafka listeners.
    ("inspector", "net/http/body_source.h"),
    ("inspector", "net/http/http_server.h"),
    ("inspector", "net/http/slow_call.h"),
    ("inspector", "node/http/client_route.h"),
    ("inspector", "node/cluster/cluster_control.h"),
    ("inspector", "node/http_endpoint.h"),
    ("inspector", "node/http/http_settings.h"),
    ("inspector", "node/metrics.h"),
    ("inspector", "node/monitoring_options.h"),
    ("inspector", "node/monitoring_service.h"),
    ("inspector", "node/storage_usage.h"),
}
# Limits within a row: (prefix of the including file, prefix of the header, prefixes of files that are exempt, remedy).
# Tests are exempt from all of them.
RESTRICTED = [
    ("inspector/", "broker/broker.h", ("inspector/demos/",), "use broker/view.h or broker/maintenance.h"),
    ("inspector/", "broker/local_connection.h", ("inspector/demos/",), "use broker/view.h or broker/maintenance.h"),
    ("", "broker/handlers/", ("broker/handlers/", "broker/pipeline/", "broker/broker.cc"), "send a request"),
    ("", "broker/pipeline/request_", ("broker/pipeline/", "broker/broker.cc"), "use the Exchange"),
]

# (pattern, folders where it is allowed, what to use instead)
BANNED = [
    (r"\bstd::this_thread::sleep", (), "a timer of an Executor; nothing sleeps"),
    (r"\bstd::chrono::(system|steady|high_resolution)_clock\b", ("base/clock",), "the Clock that is passed in"),
    (r"(?<![\w.:>])(time|gettimeofday|clock_gettime)\s*\(", ("base/clock",), "the Clock that is passed in"),
    (r"(?<![\w.:>])s?rand\s*\(|\bstd::(mt19937|random_device)\b", ("base/random",), "the Random that is passed in"),
    (r"(?<![\w.:>])(std::)?_?exit\s*\(", ("server/", "tests/", "bench/"), "a Result; only server/ ends the process"),
    (r"\bthrow\b(?!.*//\s*lint: allow)", ("tests/",), "a Result; nothing throws across a folder"),
    (r"\bstd::(cout|cerr|format|print)\b", ("server/", "tests/", "bench/"), "fmt, and the Logger that is passed in"),
    (r"#include <iostream>", ("tests/", "bench/"), "fmt, and the Logger that is passed in"),
    (r"\breinterpret_cast<(const )?\w+(Header|Entry|Record)\b", (), "ByteReader: structs are never cast onto bytes"),
    (r"\bco_(await|return|yield)\b", (), "callbacks: g++ 12.2 miscompiles coroutines"),
    # full_signal.cc talks to a Unix socket.
    (r"(?<![\w>])::connect\s*\(|(?<![\w.:>])connect\s*\([^;{]*(sockaddr|\.raw\(\)|ai_addr)",
     ("security/transport/connector.cc", "net/admission/full_signal.cc", "tests/", "bench/"),
     "BlockingStream or LoopConnector"),
    # The other two files look up names that nothing connects to.
    (r"\b(getaddrinfo|gethostbyname)\w*\s*\(",
     ("security/transport/address.cc", "net/host_name.cc", "broker/security/quotas/ip_rates.cc"),
     "resolve_all(), or a Resolver on an event loop"),
]
UNFINISHED = re.compile(r"\b(TO" r"DO|FIX" r"ME|X" r"XX|not impl" r"emented|unimpl" r"emented)\b")


def sources(*suffixes):
    out = []
    for top in ("src", "tests", "bench", "tools"):
        for folder, _, names in os.walk(os.path.join(ROOT, top)):
            out += [os.path.relpath(os.path.join(folder, n), ROOT) for n in names if n.endswith(suffixes)]
    return sorted(out)


def without_comments(text):
    """Comments and string contents blanked, line structure kept."""
    def blank(match):
        piece = match.group(0)
        if piece.startswith(("//", "/*")):
            return re.sub(r"[^\n]", " ", piece)
        return piece[0] + re.sub(r"[^\n]", " ", piece[1:-1]) + piece[-1] if len(piece) > 1 else piece
    return re.sub(r'//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"', blank, text, flags=re.S)


def check_layers(path, text):
    found = []
    parts = path.split("/")
    if parts[0] != "src":
        return found
    is_adapter = parts[1] == "compat"
    folder = parts[2] if is_adapter else parts[1]
    if folder not in LAYERS:
        return [f"{path}: folder '{folder}' is not in the layer table"]
    allowed = LAYERS[folder]
    for number, line in enumerate(text.splitlines(), 1):
        match = re.match(r'\s*#\s*include\s*"([^"]+)"', line)
        if match and match.group(1).startswith("compat/") and not is_adapter:
            found.append(f"{path}:{number}: the product does not use the adapters for released programs")
            continue
        if not match or allowed is None:
            continue
        target = match.group(1).removeprefix("compat/")
        other = target.split("/")[0]
        if "/" not in target:
            found.append(f"{path}:{number}: include \"{target}\" must name its folder")
        elif other != folder and other not in allowed and (folder, target) not in EXTRA:
            found.append(f"{path}:{number}: {folder} may not include {other} (\"{target}\")")
        elif not re.search(r"_(test|testing)\.(cc|h)$", path):
            short = path.removeprefix("src/").removeprefix("compat/")
            found += [f"{path}:{number}: may not include \"{target}\": {remedy}"
                      for files, headers, exempt, remedy in RESTRICTED
                      if short.startswith(files) and target.startswith(headers) and not short.startswith(exempt)]
    return found


def check_banned(path, text):
    found = []
    if path.startswith(("tools/",)):
        return found
    code = without_comments(text)
    is_test = path.startswith("tests/") or re.search(r"_(test|testing)\.(cc|h)$", path)
    for pattern, allowed, instead in BANNED:
        short = path[4:] if path.startswith("src/") else path
        if any(short.startswith(a) for a in allowed) or (is_test and "tests/" in allowed):
            continue
        for match in re.finditer(pattern, code):
            number = code.count("\n", 0, match.start()) + 1
            found.append(f"{path}:{number}: {match.group(0).strip()}: use {instead}")
    return found


def check_unfinished(path, text):
    return [f"{path}:{number}: unfinished by its own words: {line.strip()[:80]}"
            for number, line in enumerate(text.splitlines(), 1) if UNFINISHED.search(line)]


def check_texts():
    found = []
    for path in sources(".h", ".cc", ".py", ".schema", ".inc"):
        with open(os.path.join(ROOT, path), encoding="utf-8") as f:
            text = f.read()
        if path.endswith((".h", ".cc", ".inc")):
            found += check_layers(path, text) + check_banned(path, text)
        if path.endswith(".h") and "#pragma once" not in text:
            found.append(f"{path}: has no #pragma once")
        if path != "tools/lint.py":
            found += check_unfinished(path, text)
    return found


def include_folders(build):
    return [os.path.join(ROOT, "src")] + ([os.path.join(build, "generated")] if build else [])


def include_flags(build):
    return ["-I" + folder for folder in include_folders(build)]


def run_all(commands):
    """(name, command) pairs on every core; the output of those that fail."""
    found = []

    def one(item):
        name, command, where = item
        done = subprocess.run(command, cwd=where, capture_output=True, text=True)
        return name, done

    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for name, done in pool.map(one, commands):
            if done.returncode != 0:
                found.append(f"{name}: {(done.stderr + done.stdout).strip()[:1500]}")
    return found


def check_threads(build):
    commands = [(path, ["clang++-19", "-std=gnu++23", "-fsyntax-only", "-Wthread-safety", "-Werror=thread-safety",
                        "-Wno-everything", "-Wthread-safety", *include_flags(build), path], ROOT)
                for path in sources(".cc") if path.startswith("src/") and knows_locks(path)]
    return run_all(commands)


LOCKS = re.compile(r"\b(GUARDED_BY|PT_GUARDED_BY|REQUIRES|EXCLUDES|ACQUIRE|RELEASE|MutexLock)\b")


def knows_locks(path):
    """Whether the file, or a header of ours that it names, speaks of a lock: in all others nothing can be found."""
    if re.search(r"_(test|testing)\.cc$", path):
        return False
    with open(os.path.join(ROOT, path), encoding="utf-8") as f:
        text = f.read()
    if LOCKS.search(text):
        return True
    for name in re.findall(r'#include "([^"]+)"', text):
        header = os.path.join(ROOT, "src", name)
        if name != "base/mutex.h" and os.path.exists(header):
            with open(header, encoding="utf-8") as f:
                if LOCKS.search(f.read()):
                    return True
    return False


def check_tidy(build):
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as f:
        units = [c["file"] for c in json.load(f) if c["file"].startswith(os.path.join(ROOT, "src"))]
    return run_all([(os.path.relpath(u, ROOT), ["clang-tidy-19", "--quiet", "-p", build, u], ROOT) for u in units])


def self_test():
    cases = [
        (check_layers, "src/io/x.h", '#include "record/batch.h"\n', True),
        (check_layers, "src/io/x.h", '#include "base/bytes.h"\n', False),
        (check_layers, "src/net/x.cc", '#include "broker/broker.h"\n', True),
        (check_layers, "src/server/x.cc", '#include "broker/broker.h"\n', False),
        (check_layers, "src/inspector/x.cc", '#include "broker/broker.h"\n', True),
        (check_layers, "src/inspector/demos/x.cc", '#include "broker/broker.h"\n', False),
        (check_layers, "src/inspector/x.cc", '#include "node/node.h"\n', True),
        (check_layers, "src/inspector/x.cc", '#include "node/metrics.h"\n', False),
        (check_layers, "src/broker/handlers/x.cc", '#include "broker/pipeline/request_metrics.h"\n', True),
        (check_layers, "src/node/x.cc", '#include "broker/handlers/api_table.h"\n', True),
        (check_layers, "src/broker/controller_node/x.cc", '#include "broker/handlers/api_table.h"\n', True),
        (check_layers, "src/net/x.cc", '#include "compat/net/x.h"\n', True),
        (check_layers, "src/compat/net/x.cc", '#include "compat/net/x.h"\n', False),
        (check_layers, "src/compat/net/x.cc", '#include "broker/broker.h"\n', True),
        (check_banned, "src/io/x.cc", "std::this_thread::sleep_for(1s);\n", True),
        (check_banned, "src/io/x.cc", "// std::this_thread::sleep_for(1s);\n", False),
        (check_banned, "src/io/x.cc", "auto t = time(nullptr);\n", True),
        (check_banned, "src/io/x.cc", "auto t = clock.time(0);\n", False),
        (check_banned, "src/broker/x.cc", "exit(1);\n", True),
        (check_banned, "src/server/x.cc", "exit(1);\n", False),
        (check_banned, "src/client/x.cc", "if (::connect(fd, address, size) != 0) return;\n", True),
        (check_banned, "src/client/x.cc", "connect(fd, address.raw(), address.length);\n", True),
        (check_banned, "src/client/x.cc", "Link* Cluster::connect(Node node) { return connect(node, 1); }\n", False),
        (check_banned, "src/client/x.cc", "::getaddrinfo(host, port, &hints, &found);\n", True),
        (check_unfinished, "src/io/x.cc", "// TO" + "DO later\n", True),
    ]
    wrong = [f"{check.__name__}({path!r}, {text!r}) should be {expected}" for check, path, text, expected in cases
             if bool(check(path, text)) != expected]
    print("\n".join(wrong) if wrong else f"{len(cases)} rules behave")
    return 1 if wrong else 0


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--build")
    for name in ("threads", "tidy", "all", "self-test"):
        parser.add_argument("--" + name, action="store_true")
    args = parser.parse_args()
    if args.self_test:
        return self_test()
    build = os.path.abspath(args.build) if args.build else None
    found = check_texts()
    if args.threads or args.all:
        found += check_threads(build)
    if args.tidy or args.all:
        found += check_tidy(build)
    print("\n".join(found) if found else "lint: nothing found")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
