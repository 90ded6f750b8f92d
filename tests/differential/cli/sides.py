"""Runs one case on both sides. A side is a set of tools with a broker of its own."""

import os
import shutil
import threading
import time

import quiet_output
from comparable_text import normal
from tool_runners import OwnTools


class Side:
    """A broker, the tools that talk to it, and what is this side's own in their output."""

    def __init__(self, tools, broker, dead):
        self.tools = tools
        self.broker = broker
        self.dead = dead
        self.ports = [(broker.port, "‹port›"), (dead, "‹dead›")]
        self.ports.append((getattr(broker, "controller_port", dead), "‹controller›"))
        self.folders = sorted({*broker.dirs, os.path.realpath(tools.directory)}, key=len, reverse=True)

    def fill(self, text):
        return (
            text.replace("{broker}", f"localhost:{self.broker.port}")
            .replace("{dead}", f"localhost:{self.dead}")
            .replace("{port}", str(self.broker.port))
            .replace("{controller}", f"localhost:{getattr(self.broker, 'controller_port', self.dead)}")
            .replace("{logdir}", self.broker.dirs[0])
        )

    def write(self, name, content):
        path = os.path.join(self.tools.directory, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8", newline="") as f:
            f.write(self.fill(content))

    def remove(self, name):
        path = os.path.join(self.tools.directory, name)
        if os.path.isdir(path):
            shutil.rmtree(path)
        elif os.path.lexists(path):
            os.unlink(path)

    def wait(self, ms):
        time.sleep(ms / 1000)

    def empty_directory(self):
        for name in os.listdir(self.tools.directory):
            self.remove(name)

    def run(self, case, seconds):
        words = [self.fill(word) for word in case.words] + (case.extra if isinstance(self.tools, OwnTools) else [])
        begun = time.monotonic()
        code, out, err = self.tools.run(words, self.fill(case.stdin), seconds)
        return {
            "seconds": time.monotonic() - begun,
            "code": "still running" if code is None else code,
            "stdout": out,
            "stderr": err,
        }


def both(function, sides):
    """Both at once; a failure of either is raised here."""
    results, failures = [None, None], []

    def work(i):
        try:
            results[i] = function(sides[i])
        except BaseException as e:  # noqa: BLE001 - handed on below
            failures.append(e)

    threads = [threading.Thread(target=work, args=(i,)) for i in (0, 1)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    if failures:
        raise failures[0]
    return results


def run_on_both(case, sides):
    """Returns, for each side, the result in comparable form and the raw (stdout, stderr)."""

    def list_topics():
        return (
            sides[1]
            .tools.run(["kafka-topics", "--bootstrap-server", sides[0].broker.address(), "--list"], "", 100)[1]
            .split()
        )

    results = both(lambda side: side.run(case, case.seconds or 100), sides)
    errors = quiet_output.aligned(results[0]["stderr"], results[1]["stderr"], list_topics)
    return [
        (
            {**result, "stdout": normal(result["stdout"], side, case), "stderr": normal(stderr, side, case)},
            (result["stdout"], result["stderr"]),
        )
        for side, result, stderr in zip(sides, results, errors, strict=False)
    ]
