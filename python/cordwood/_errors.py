"""The exception of this package."""


class BrokerError(RuntimeError):
    """The broker failed to start or stop, rejected a call, or is in the wrong state for it. `log` holds its log."""

    __module__ = "cordwood"  # Tracebacks show the public name.

    def __init__(self, message: str, log: str = "") -> None:
        super().__init__(message)
        self.log = log
