"""The Kafka protocol for tests and benchmarks. Messages are dictionaries, encoded by the .schema files under src/.

    with Connection(port) as connection:
        response = connection.call("CreateTopics", 7, topics=[...], timeout_ms=1000)

A field that is left out has its default, and one that the version lacks is not sent. A response has every field of its
version. Tests of malformed input build their bytes with raw_request(), framed() and string().
"""

import collections
import dataclasses
import functools
import select
import socket
import struct
import sys
import uuid
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tools"))
from schema_language import parse  # noqa: E402

# Maps (kind, name) to each request, response and record. Loaded here so that no timed request pays for it.
MESSAGES = {
    (message.kind, message.name): message
    for path in sorted((ROOT / "src").rglob("*.schema"))
    if path.parent.name != "inspector"
    for message in parse(str(path))
}
CLIENT_ID = "wire"
FIXED = {
    "bool": ">?",
    "int8": ">b",
    "int16": ">h",
    "int32": ">i",
    "int64": ">q",
    "uint16": ">H",
    "float64": ">d",
    "error": ">h",
}
EMPTY_VALUES = {"string": "", "bytes": b"", "records": b"", "uuid": uuid.UUID(int=0), "bool": False}


def uvarint(value):
    out = bytearray()
    while value > 0x7F:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    out.append(value)
    return bytes(out)


def varint(value):
    return uvarint(((value << 1) ^ (value >> 63)) & ((1 << 64) - 1))


def string(text):
    """Encodes a nullable string of a version that is not flexible."""
    if text is None:
        return struct.pack(">h", -1)
    data = text.encode() if isinstance(text, str) else text
    return struct.pack(">h", len(data)) + data


def framed(content):
    return struct.pack(">i", len(content)) + content


class Data:
    """Reads bytes from front to back. Raises ValueError at the end."""

    def __init__(self, content, at=0):
        self.content = content
        self.at = at

    def take(self, size):
        if size < 0 or self.at + size > len(self.content):
            raise ValueError("the message is cut short")
        self.at += size
        return self.content[self.at - size : self.at]

    def unpack(self, form):
        return struct.unpack(form, self.take(struct.calcsize(form)))[0]

    def uvarint(self):
        value = shift = 0
        while (byte := self.take(1)[0]) & 0x80:
            value |= (byte & 0x7F) << shift
            shift += 7
        return value | byte << shift

    def varint(self):
        value = self.uvarint()
        return (value >> 1) ^ -(value & 1)

    def varbytes(self):
        size = self.varint()
        return None if size < 0 else self.take(size)


@dataclasses.dataclass
class Many:
    """An array of `count` copies of `entry`, which is encoded only once."""

    entry: object
    count: int

    def repeat(self, encoded):
        return encoded * self.count


def default_of(field):
    if field.default == "null" or (field.default is None and field.nullable and not field.array):
        return None
    if field.array:
        return []
    if field.base == "struct" or field.default == "empty":
        return {}
    if field.default is not None:
        return field.default == "true" if field.base == "bool" else int(field.default)
    return EMPTY_VALUES.get(field.base, 0)


class Coder:
    """Encodes and decodes the body of one version of one message."""

    def __init__(self, message, version):
        self.message = message
        self.version = version
        self.flexible = version >= message.flexible
        self._fields = {}

    def encode(self, values):
        return self.write(self.message.body, values)

    def decode(self, data):
        """Reads all that is left of a Data."""
        values = self.read(self.message.body, data)
        if data.at != len(data.content):
            raise ValueError(f"{len(data.content) - data.at} bytes follow {self.message.name} v{self.version}")
        return values

    def fields(self, structure, tagged):
        key = id(structure), tagged
        if key not in self._fields:
            present = (field for field in structure.fields if field.first <= self.version <= field.last)
            self._fields[key] = [field for field in present if (field.tag is not None) == tagged]
        return self._fields[key]

    def length(self, size, short=False):
        return uvarint(size + 1) if self.flexible else struct.pack(">h" if short else ">i", size)

    def write_one(self, field, value):
        if field.base in FIXED:
            return struct.pack(FIXED[field.base], value)
        if field.base == "uuid":
            return value.bytes
        if field.base == "struct":
            mark = b"\x01" if field.nullable and not field.array else b""
            return b"\xff" if value is None else mark + self.write(field.struct, value)
        if value is None:
            return self.length(-1, field.base == "string")
        data = value.encode() if isinstance(value, str) else value
        return self.length(len(data), field.base == "string") + data

    def write_field(self, field, value):
        if not field.array:
            return self.write_one(field, value)
        if value is None:
            return self.length(-1)
        if isinstance(value, Many):
            return self.length(value.count) + value.repeat(self.write_one(field, value.entry))
        return self.length(len(value)) + b"".join([self.write_one(field, entry) for entry in value])

    def write(self, structure, values):
        if unknown := values.keys() - [field.name for field in structure.fields]:
            raise ValueError(f"{structure.name} has no {unknown}")
        parts = [
            self.write_field(field, values[field.name] if field.name in values else default_of(field))
            for field in self.fields(structure, False)
        ]
        if self.flexible:
            given = (field for field in self.fields(structure, True) if field.name in values)
            tags = sorted((field.tag, self.write_field(field, values[field.name])) for field in given)
            parts += [uvarint(len(tags)), *(uvarint(tag) + uvarint(len(data)) + data for tag, data in tags)]
        return b"".join(parts)

    def read_length(self, data, short=False):
        return data.uvarint() - 1 if self.flexible else data.unpack(">h" if short else ">i")

    def read_one(self, field, data):
        if field.base in FIXED:
            return data.unpack(FIXED[field.base])
        if field.base == "uuid":
            return uuid.UUID(bytes=data.take(16))
        if field.base == "struct":
            # Null is -1, but 0 in a tagged field.
            if field.nullable and not field.array and data.unpack(">b") <= 0:
                return None
            return self.read(field.struct, data)
        size = self.read_length(data, field.base == "string")
        if size < 0:
            return None
        return data.take(size).decode() if field.base == "string" else data.take(size)

    def read_field(self, field, data):
        if not field.array:
            return self.read_one(field, data)
        count = self.read_length(data)
        if count > 100 and field.struct and not self.flexible:
            # Benchmarks wait for the offsets of 10,000 partitions, so long rows of numbers are unpacked at once.
            columns = self.fields(field.struct, False)
            if all(column.base in FIXED and not column.array for column in columns):
                row = struct.Struct(">" + "".join(FIXED[column.base][1] for column in columns))
                names = [column.name for column in columns]
                return [dict(zip(names, each, strict=True)) for each in row.iter_unpack(data.take(count * row.size))]
        return None if count < 0 else [self.read_one(field, data) for _ in range(count)]

    def read(self, structure, data):
        values = {field.name: self.read_field(field, data) for field in self.fields(structure, False)}
        if self.flexible:
            tagged = {field.tag: field for field in self.fields(structure, True)}
            values.update({field.name: default_of(field) for field in tagged.values()})
            for _ in range(data.uvarint()):
                tag, body = data.uvarint(), Data(data.take(data.uvarint()))
                if tag in tagged:
                    values[tagged[tag].name] = self.read_field(tagged[tag], body)
        return values


@functools.cache
def coder(kind, name, version):
    return Coder(MESSAGES[kind, name], version)


def versioned(name, version, /, **fields):
    """Encodes a coordinator's record value or a message of the consumer protocol, which start with their version."""
    return struct.pack(">h", version) + coder("data", name, version).encode(fields)


def metadata_record(name, version, /, **fields):
    """Returns the value of a record in the metadata log."""
    writer = coder("record", name, version)
    return bytes([1, writer.message.number, version]) + writer.encode(fields)


def raw_request(key, version, body, correlation=1, client=CLIENT_ID):
    """Returns a frame with any API key, version and body. A flexible header's tagged fields belong to `body`."""
    return framed(struct.pack(">hhi", key, version, correlation) + string(client) + body)


def encode_request(api, version, values, correlation=1, client=CLIENT_ID):
    """Returns the whole frame, with its length."""
    writer = coder("request", api, version)
    body = (b"\0" if writer.flexible else b"") + writer.encode(values)
    return raw_request(writer.message.number, version, body, correlation, client)


def correlation_of(frame):
    """`frame` is a response without its length."""
    return Data(frame).unpack(">i")


def decode_response(api, version, frame):
    """`frame` is a response without its length."""
    reader, data = coder("response", api, version), Data(frame, 4)
    if reader.flexible and api != "ApiVersions":
        data.uvarint()
    return reader.decode(data)


def error_codes(values):
    """Returns the set of error codes other than NONE at every depth of a decoded response."""
    if isinstance(values, list):
        return set().union(*map(error_codes, values))
    if not isinstance(values, dict):
        return set()
    own = {values.get("error_code", 0), values.get("partition_error_code", 0)}
    return own.union(*map(error_codes, values.values())) - {0}


class Closed(ConnectionError):
    """The broker has closed the connection."""


class Connection:
    """One connection to Cordwood or Kafka. Sending and receiving raise Closed once the broker has closed it.

    `tls` is an ssl.SSLContext, and `source` is the local IP address. Nothing is read ahead, so `socket` can be polled.
    """

    def __init__(self, port, timeout=120, *, host="127.0.0.1", tls=None, source=None, client=CLIENT_ID):
        self.socket = socket.create_connection((host, port), timeout, source and (source, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self.client = client
        self._correlation = 0
        self._in_flight = collections.deque()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.socket.close()

    def call(self, api, version, values=None, /, **fields):
        """Returns the response. The request's fields are given as a dictionary, as keywords, or both."""
        self.send(api, version, {**(values or {}), **fields})
        return self.receive()

    def send(self, api, version, *requests, client=None):
        """Sends one or more requests in a single write, without waiting. Each needs a call of receive()."""
        frames, client = [], self.client if client is None else client
        for values in requests:
            self._correlation += 1
            frames.append(encode_request(api, version, values, self._correlation, client))
            self._in_flight.append((api, version, self._correlation))
        self.send_raw(b"".join(frames))

    def receive(self):
        """Returns the response to the oldest request of send(). After a timeout, it can be called again."""
        frame = self.receive_frame()
        api, version, correlation = self._in_flight.popleft()
        assert correlation_of(frame) == correlation, f"response {correlation_of(frame)} came before {correlation}"
        return decode_response(api, version, frame)

    def send_raw(self, data):
        """Sends bytes as they are. Read any response with receive_frame()."""
        try:
            self.socket.sendall(data)
        except ConnectionError as error:
            raise Closed(error) from None

    def receive_frame(self):
        """Returns the next frame without its length."""
        return self._read(struct.unpack(">i", self._read(4))[0])

    def _read(self, size):
        pieces = []
        while size > 0:
            try:
                pieces.append(self.socket.recv(min(size, 1 << 20)))
            except ConnectionError as error:
                raise Closed(error) from None
            if not pieces[-1]:
                raise Closed("end of stream")
            size -= len(pieces[-1])
        return b"".join(pieces)

    def has_response(self):
        """Returns whether a response, or the end of the stream, has begun to arrive. Not for TLS."""
        arrivals = select.poll()
        arrivals.register(self.socket, select.POLLIN)
        return bool(arrivals.poll(0))

    def is_closed(self, after=b""):
        """Sends `after`, and waits until the broker closes the connection (True) or responds (False)."""
        try:
            if after:
                self.send_raw(after)
            self.receive_frame()
        except Closed:
            return True
        return False
