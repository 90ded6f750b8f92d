"""The `cordwood` command, which replaces the interpreter with the binary."""

import os
import signal
import sys

from cordwood._binary import binary_path


def main() -> None:
    # Python ignores these signals, and the binary would inherit that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    # Under a name such as kafka-topics, the binary runs that command.
    name = "cordwood" if __name__ == "__main__" else sys.argv[0]
    try:
        os.execv(binary_path(), [name, *sys.argv[1:]])
    except OSError as error:
        sys.exit(f"cordwood: cannot run {binary_path()}: {error.strerror}; reinstall the package")


if __name__ == "__main__":
    main()
