"""Gives each node of a test cluster a network namespace, and cuts the links between nodes.

The calling thread moves into a new namespace with a bridge, to which the nodes' namespaces are attached. The threads
and processes that it starts afterwards, such as clients, are in that namespace too and always reach every node. Nothing
changes in the machine's own namespace, and the new ones disappear with their last process.
"""

import ctypes
import os
import shutil
import subprocess
from collections.abc import Iterable
from typing import Self

CLONE_NEWNET = 0x40000000
SUBNET = "192.0.2"  # Reserved for documentation by RFC 5737.
UNUSED_MAC_ADDRESS = "02:00:00:00:00:00"


class NamespacesUnavailable(Exception):
    pass


def call_libc(function: str, *arguments: int) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments) != 0:
        raise NamespacesUnavailable(
            f"{function}: {os.strerror(ctypes.get_errno())}; run as root or under `unshare --map-root-user --net`"
        )


def open_current_namespace() -> int:
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


class Network:
    """Use it in a `with` statement, which raises NamespacesUnavailable on a machine that does not allow them."""

    def __init__(self) -> None:
        self.namespaces: dict[str, int] = {}  # The descriptor of each host's namespace.
        self.cut_links: set[tuple[str, str]] = set()

    def __enter__(self) -> Self:
        if not (shutil.which("ip") and shutil.which("nsenter")):
            raise NamespacesUnavailable("the commands ip and nsenter are not installed")
        self.original = open_current_namespace()
        try:
            call_libc("setns", self.original, CLONE_NEWNET)  # Proves that the thread will be allowed to return.
            call_libc("unshare", CLONE_NEWNET)
        except NamespacesUnavailable:
            os.close(self.original)
            raise
        self.hub = open_current_namespace()
        try:
            self.ip(self.hub, "link set lo up", "link add name hub type bridge", "link set hub up")
            self.ip(self.hub, f"address add {SUBNET}.254/24 dev hub", "link add name probe type veth")
        except subprocess.CalledProcessError as error:
            self.__exit__()
            raise NamespacesUnavailable(f"the kernel has no bridge or veth devices: {error.stderr}") from None
        return self

    def __exit__(self, *_: object) -> None:
        call_libc("setns", self.original, CLONE_NEWNET)
        for descriptor in [self.original, self.hub, *self.namespaces.values()]:
            os.close(descriptor)

    @staticmethod
    def path(namespace: int) -> str:
        return f"/proc/{os.getpid()}/fd/{namespace}"

    def ip(self, namespace: int, *commands: str) -> None:
        command = ["nsenter", f"--net={self.path(namespace)}", "ip", "-batch", "-"]
        subprocess.run(command, input="\n".join(commands) + "\n", text=True, capture_output=True, check=True)

    def add_host(self) -> str:
        """Creates a namespace and returns its IP address."""
        number = len(self.namespaces) + 1
        host = f"{SUBNET}.{number}"
        call_libc("unshare", CLONE_NEWNET)
        self.namespaces[host] = namespace = open_current_namespace()
        call_libc("setns", self.hub, CLONE_NEWNET)
        self.ip(
            self.hub,
            f"link add name port{number} type veth peer name eth0 netns {self.path(namespace)}",
            f"link set port{number} master hub up",
        )
        self.ip(namespace, "link set lo up", f"address add {host}/24 dev eth0", "link set eth0 up")
        return host

    def wrapper(self, host: str) -> list[str]:
        """Returns the words that run a command on the host."""
        return ["nsenter", f"--net={self.path(self.namespaces[host])}"]

    def partition(self, these: Iterable[str], those: Iterable[str]) -> None:
        """Drops the packets between two sets of hosts. As with a broken switch, the senders get no error."""
        others = list(those)
        for one in these:
            for other in others:
                for source, target in [(one, other), (other, one)]:
                    neighbor = f"{target} dev eth0 lladdr {UNUSED_MAC_ADDRESS} nud permanent"
                    self.ip(self.namespaces[source], f"neighbor replace {neighbor}")
                    self.cut_links.add((source, target))

    def heal(self) -> None:
        while self.cut_links:
            source, target = self.cut_links.pop()
            self.ip(self.namespaces[source], f"neighbor delete {target} dev eth0")
