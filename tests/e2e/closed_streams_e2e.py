"""A broker that is started without standard streams, as some supervisors do it, writes nothing that it logs into a partition."""
import os
import subprocess

import harness
from harness import check_equal


def responds(port):
    return subprocess.run([harness.binary(), "health", "--port", str(port)], capture_output=True).returncode == 0


def main():
    port = harness.free_port()
    with harness.workspace("closed-streams") as folder, harness.Cordwood(folder, port=port) as broker:
        broker.launch(preexec_fn=lambda: os.closerange(0, 3))
        harness.wait_until(lambda: responds(port), "a response", watch=[broker])
        for stream in range(3):
            check_equal(os.readlink(f"/proc/{broker.pid}/fd/{stream}"), "/dev/null", f"descriptor {stream} of the broker")


if __name__ == "__main__":
    harness.run(main)
