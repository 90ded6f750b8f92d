"""The contents of a package, written so that the same contents always give the same bytes."""

import gzip
import io
import os
import stat
import tarfile
import time
import zipfile
from collections.abc import Container
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

OLDEST_ZIP_TIME = 315532800  # 1980-01-01


@dataclass(frozen=True)
class Entry:
    kind: bytes  # tarfile.REGTYPE, DIRTYPE or SYMTYPE.
    mode: int
    content: bytes = b""  # A file's data, or a link's target.
    uid: int = 0


class FileTree:
    """Files, directories and links by relative path. Missing parent directories are added with mode 755.

    Every entry has the modification time `mtime` and group root. The owner is root unless the entry names another.
    """

    def __init__(self, mtime: int) -> None:
        self.mtime = mtime
        self.entries: dict[str, Entry] = {}

    def add_file(self, path: str, content: bytes | str | Path, mode: int = 0o644, uid: int = 0) -> None:
        data = content.read_bytes() if isinstance(content, Path) else content
        self._add(path, Entry(tarfile.REGTYPE, mode, data.encode() if isinstance(data, str) else data, uid))

    def add_link(self, path: str, target: str) -> None:
        self._add(path, Entry(tarfile.SYMTYPE, 0o777, target.encode()))

    def add_directory(self, path: str, mode: int = 0o755, uid: int = 0) -> None:
        self._add(path, Entry(tarfile.DIRTYPE, mode, uid=uid))

    def files(self) -> dict[str, bytes]:
        return {path: entry.content for path, entry in sorted(self.entries.items()) if entry.kind == tarfile.REGTYPE}

    def to_tar(self) -> bytes:
        buffer = io.BytesIO()
        with tarfile.open(fileobj=buffer, mode="w", format=tarfile.GNU_FORMAT) as archive:
            for path, entry in sorted(self.entries.items()):
                info = tarfile.TarInfo(path)
                info.type, info.mode, info.uid, info.mtime = entry.kind, entry.mode, entry.uid, self.mtime
                if entry.kind == tarfile.SYMTYPE:
                    info.linkname = entry.content.decode()
                else:
                    info.size = len(entry.content)
                archive.addfile(info, io.BytesIO(entry.content))
        return buffer.getvalue()

    def to_tar_gz(self, level: int) -> bytes:
        return gzip.compress(self.to_tar(), level, mtime=0)

    def to_zip(self, uncompressed: Container[str] = ()) -> bytes:
        """Leaves out links and owners. A jar's manifest comes first, where Java's stream reader expects it."""
        buffer = io.BytesIO()
        date = time.gmtime(max(self.mtime, OLDEST_ZIP_TIME))[:6]
        with zipfile.ZipFile(buffer, "w") as archive:
            for path in sorted(self.entries, key=lambda path: (path not in ("META-INF", "META-INF/MANIFEST.MF"), path)):
                entry = self.entries[path]
                if entry.kind == tarfile.SYMTYPE:
                    continue
                is_directory = entry.kind == tarfile.DIRTYPE
                info = zipfile.ZipInfo(f"{path}/" if is_directory else path, date)
                info.external_attr = ((stat.S_IFDIR if is_directory else stat.S_IFREG) | entry.mode) << 16
                is_stored = is_directory or path in uncompressed
                archive.writestr(info, entry.content, zipfile.ZIP_STORED if is_stored else zipfile.ZIP_DEFLATED)
        return buffer.getvalue()

    def write_to(self, directory: Path) -> None:
        """Creates `directory` with the entries in it. They belong to the current user."""
        entries = [(".", Entry(tarfile.DIRTYPE, 0o755)), *sorted(self.entries.items())]
        for path, entry in entries:
            target = directory / path
            if entry.kind == tarfile.SYMTYPE:
                target.symlink_to(entry.content.decode())
                continue
            if entry.kind == tarfile.DIRTYPE:
                target.mkdir()
            else:
                target.write_bytes(entry.content)
            target.chmod(entry.mode)
        for path, _ in entries:
            os.utime(directory / path, (self.mtime, self.mtime), follow_symlinks=False)

    def _add(self, path: str, entry: Entry) -> None:
        for parent in PurePosixPath(path).parents[:-1]:
            self.entries.setdefault(str(parent), Entry(tarfile.DIRTYPE, 0o755))
        self.entries[path] = entry
