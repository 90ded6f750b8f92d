"""Reads and writes segments in the layout of Aiven's tiered storage plugin. It shares no code with Cordwood.

The plugin does not run on Kafka 4.4.0, so this module stands in for it. See docs/contributing/formats/remote_log.md.
"""

import base64
import hashlib
import itertools
import json
import os
import struct
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import zstandard
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

INDEXES = ["offset", "timestamp", "producerSnapshot", "leaderEpoch", "transaction"]
IV_SIZE, TAG_SIZE, DIGEST_SIZE = 12, 16, 64
EMPTY_LABEL = hashlib.sha3_512(b"").digest()


class Segment(NamedTuple):
    log: bytes
    indexes: dict[str, bytes]  # By the names in INDEXES. The last one may be absent.


def _masked(data: bytes, seed: bytes) -> bytes:
    """XORs the data with MGF1 of the seed (RFC 8017, B.2.1)."""
    counters = range(len(data) // DIGEST_SIZE + 1)
    mask = b"".join(hashlib.sha3_512(seed + struct.pack(">I", counter)).digest() for counter in counters)
    return bytes(a ^ b for a, b in zip(data, mask, strict=False))


class KeyPair:
    """A new RSA key pair. OAEP is written out here, because the library does not offer it with SHA-3."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.key = rsa.generate_private_key(65537, 2048)
        self.size = self.key.key_size // 8

    def save(self, folder: Path) -> dict[str, Path]:
        """Returns the plugin's settings that name the files."""
        public, private = folder / f"{self.name}.pub", folder / f"{self.name}.key"
        pem = serialization.Encoding.PEM
        public.write_bytes(self.key.public_key().public_bytes(pem, serialization.PublicFormat.SubjectPublicKeyInfo))
        private.write_bytes(
            self.key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
        )
        prefix = f"encryption.key.pairs.{self.name}"
        return {f"{prefix}.public.key.file": public, f"{prefix}.private.key.file": private}

    def _power(self, data: bytes, exponent: int) -> bytes:
        return pow(int.from_bytes(data), exponent, self.key.public_key().public_numbers().n).to_bytes(self.size)

    def wrap(self, data_key: bytes) -> str:
        seed = os.urandom(DIGEST_SIZE)
        block = _masked(EMPTY_LABEL + (b"\1" + data_key).rjust(self.size - 2 * DIGEST_SIZE - 1, b"\0"), seed)
        wrapped = self._power(_masked(seed, block) + block, self.key.public_key().public_numbers().e)
        return f"{self.name}:{base64.b64encode(wrapped).decode()}"

    def unwrap(self, text: str) -> bytes:
        name, wrapped = text.split(":")
        assert name == self.name
        padded = self._power(base64.b64decode(wrapped, validate=True), self.key.private_numbers().d)
        seed, block = padded[1 : 1 + DIGEST_SIZE], padded[1 + DIGEST_SIZE :]
        block = _masked(block, _masked(seed, block))
        message = block[DIGEST_SIZE:].lstrip(b"\0")
        assert padded[0] == 0 and block.startswith(EMPTY_LABEL) and message[0] == 1
        return message[1:]


def encode_sizes(sizes: Sequence[int]) -> str:
    *others, last = sizes
    data = struct.pack(">i", len(sizes))
    if others:
        base = min(others)
        width = max(1, ((max(others) - base).bit_length() + 7) // 8)
        data += struct.pack(">ib", base, width) + b"".join((size - base).to_bytes(width) for size in others)
    return base64.b64encode(zstandard.compress(data + struct.pack(">i", last))).decode()


def _decompress(frame: bytes) -> bytes:
    assert zstandard.frame_content_size(frame) >= 0, "the plugin needs the content size"
    return zstandard.ZstdDecompressor().decompress(frame, allow_extra_data=False)


def decode_sizes(text: str) -> list[int]:
    data = _decompress(base64.b64decode(text, validate=True))
    count, last = int.from_bytes(data[:4]), int.from_bytes(data[-4:])
    if count == 1:
        assert len(data) == 8
        return [last]
    base, width = struct.unpack_from(">ib", data, 4)
    assert len(data) == 9 + (count - 1) * width + 4
    return [base + int.from_bytes(data[at : at + width]) for at in range(9, len(data) - 4, width)] + [last]


def _stored_sizes(manifest: Mapping[str, Any]) -> list[int]:
    chunks = manifest["chunkIndex"]
    common = ["type", "originalChunkSize", "originalFileSize"]
    if manifest["compression"]:
        assert chunks["type"] == "variable" and list(chunks) == [*common, "transformedChunks"]
        return decode_sizes(chunks["transformedChunks"])
    assert chunks["type"] == "fixed" and list(chunks) == [*common, "transformedChunkSize", "finalTransformedChunkSize"]
    count = -(-chunks["originalFileSize"] // chunks["originalChunkSize"])
    return [chunks["transformedChunkSize"]] * (count - 1) + [chunks["finalTransformedChunkSize"]]


def read_manifest(stem: Path) -> Any:
    """`stem` is the path of the objects without their suffix."""
    return json.loads(stem.with_suffix(".rsm-manifest").read_bytes())


def read_segment(stem: Path, pair: KeyPair | None = None) -> Segment:
    """Asserts that the objects hold exactly what the manifest says. They must be encrypted if there is a `pair`."""
    manifest = read_manifest(stem)
    members = ["version", "chunkIndex", "segmentIndexes", "compression", "encryption", "remoteLogSegmentMetadata"]
    assert list(manifest) == [name for name in members if pair or name != "encryption"]
    assert manifest["version"] == "1" and list(manifest["segmentIndexes"]) == INDEXES
    key = pair.unwrap(manifest["encryption"]["dataKey"]) if pair else None
    ivs = set()

    def decrypt(data: bytes) -> bytes:
        if not key or not data:
            return data
        aad = base64.b64decode(manifest["encryption"]["aad"], validate=True)
        assert len(key) == len(aad) == 32 and data[:IV_SIZE] not in ivs
        ivs.add(data[:IV_SIZE])
        return AESGCM(key).decrypt(data[:IV_SIZE], data[IV_SIZE:], aad)

    stored = stem.with_suffix(".log").read_bytes()
    bounds = [0, *itertools.accumulate(_stored_sizes(manifest))]
    assert bounds[-1] == len(stored)
    chunks = [decrypt(stored[start:end]) for start, end in itertools.pairwise(bounds)]
    if manifest["compression"]:
        chunks = [_decompress(chunk) for chunk in chunks]
    assert all(len(chunk) == manifest["chunkIndex"]["originalChunkSize"] for chunk in chunks[:-1])
    assert sum(map(len, chunks)) == manifest["chunkIndex"]["originalFileSize"]

    joined, end, indexes = stem.with_suffix(".indexes").read_bytes(), 0, {}
    for name, place in manifest["segmentIndexes"].items():
        if place is not None:
            assert list(place) == ["position", "size"] and place["position"] == end
            end += place["size"]
            indexes[name] = decrypt(joined[place["position"] : end])
    assert end == len(joined)
    return Segment(b"".join(chunks), indexes)


def write_segment(
    stem: Path, segment: Segment, chunk_size: int, compresses: bool = False, pair: KeyPair | None = None
) -> None:
    key, aad = os.urandom(32), os.urandom(32)

    def encrypt(data: bytes) -> bytes:
        iv = os.urandom(IV_SIZE)
        return iv + AESGCM(key).encrypt(iv, data, aad) if pair and data else data

    chunks = [segment.log[at : at + chunk_size] for at in range(0, len(segment.log), chunk_size)]
    chunks = [encrypt(zstandard.compress(chunk) if compresses else chunk) for chunk in chunks]
    index: dict[str, object] = {"originalChunkSize": chunk_size, "originalFileSize": len(segment.log)}
    if compresses:
        index |= {"type": "variable", "transformedChunks": encode_sizes([len(chunk) for chunk in chunks])}
    else:
        usual = chunk_size + (IV_SIZE + TAG_SIZE if pair else 0)
        index |= {"type": "fixed", "transformedChunkSize": usual, "finalTransformedChunkSize": len(chunks[-1])}

    joined = b""
    places: dict[str, object] = dict.fromkeys(INDEXES)
    for name in filter(segment.indexes.__contains__, INDEXES):
        stored = encrypt(segment.indexes[name])
        places[name] = {"position": len(joined), "size": len(stored)}
        joined += stored
    manifest = {"version": "1", "chunkIndex": index, "segmentIndexes": places, "compression": compresses}
    if pair:
        manifest["encryption"] = {"dataKey": pair.wrap(key), "aad": base64.b64encode(aad).decode()}
    stem.parent.mkdir(parents=True, exist_ok=True)
    stem.with_suffix(".log").write_bytes(b"".join(chunks))
    stem.with_suffix(".indexes").write_bytes(joined)
    stem.with_suffix(".rsm-manifest").write_text(json.dumps(manifest))
