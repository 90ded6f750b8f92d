"""Installs the tree of the binary under test, builds two programs of 3ac6aae against it, and runs them.

The other two programs in examples/embed are built by tests/scenarios/test_library.py.
"""
import os
import subprocess

import harness
import wire
from harness import check_equal


def run(*command, **more):
    done = subprocess.run(command, capture_output=True, text=True, check=False, **more)
    check_equal(done.returncode, 0, f"{' '.join(command)}: {done.stdout[-3000:]} {done.stderr[-3000:]}")
    return done.stdout


def main():
    build = os.path.dirname(harness.binary())
    with harness.workspace("embed") as folder:
        installed, programs = os.path.join(folder, "installed"), os.path.join(folder, "programs")
        run("cmake", "--install", build, "--prefix", installed)
        check_equal(run(os.path.join(installed, "bin/cordwood"), "--version").split()[0], "cordwood", "the installed program")
        run("cmake", "-S", os.path.join(harness.ROOT, "examples/embed"), "-B", programs, "-G", "Ninja",
            f"-DCMAKE_PREFIX_PATH={installed}")
        run("cmake", "--build", programs, "--target", "one_log", "whole_broker")

        one_log, notes = os.path.join(programs, "one_log"), os.path.join(folder, "notes-0")
        check_equal(run(one_log, notes, "first", "second"), "0 first\n1 second\n", "a new log")
        check_equal(run(one_log, notes, "third"), "0 first\n1 second\n2 third\n", "the log opened again")

        with harness.Process(os.path.join(folder, "whole_broker.log")) as broker:
            command = [os.path.join(programs, "whole_broker"), os.path.join(folder, "data")]
            port = int(broker.launch(command, r"127\.0\.0\.1:(\d+)\n", stdin=subprocess.PIPE)[1])
            with wire.Connection(port) as connection:
                wire.create_topic(connection, "t")
                check_equal(wire.produce(connection, "t", 0, wire.batch([(b"k", b"v")])), (0, 0), "a produce")
            broker.process.stdin.close()
            check_equal(broker.wait_for_exit(), 0, "its end")


if __name__ == "__main__":
    harness.run(main)
