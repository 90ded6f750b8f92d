"""Building the Python wheel: python/build_wheel.py, and pip with the backend in pyproject.toml."""

import base64
import csv
import hashlib
import os
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import harness
import probes
import pytest

ROOT = Path(harness.ROOT)
sys.path.insert(0, str(ROOT / "python"))
import pip_backend  # noqa: E402
import source_build  # noqa: E402
from wheel_platform import Executable, read_executable  # noqa: E402

PIP = [sys.executable, "-m", "pip", "--disable-pip-version-check"]


def run(*command, code=0, **options):
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True, **options}
    done = subprocess.run(command, check=False, **options)
    assert done.returncode == code, done.stdout
    return done.stdout


def build_wheel(binary, out, arch=None, **options):
    arguments = ["--binary", binary, "--arch", arch or platform.machine(), "--out", out]
    return run(sys.executable, "-S", ROOT / "python/build_wheel.py", *arguments, **options).strip()


@pytest.fixture
def binary(tmp_path):
    """A small program that needs only glibc, without its executable bit and with notices beside it."""
    (tmp_path / "THIRD-PARTY-NOTICES.txt").write_text("the notices")
    return Path(shutil.copyfile("/bin/true", tmp_path / "cordwood"))


def test_the_wheel_is_complete(binary, tmp_path):
    path = Path(build_wheel(binary, tmp_path / "out", env={"SOURCE_DATE_EPOCH": "1700000000"}))
    _, version, tag = path.stem.split("-", 2)
    info = f"cordwood-{version}.dist-info"
    with zipfile.ZipFile(path) as wheel:
        record = {name: rest for name, *rest in csv.reader(wheel.read(f"{info}/RECORD").decode().splitlines())}
        assert list(record) == wheel.namelist()
        assert record.pop(f"{info}/RECORD") == ["", ""]
        for name, (digest, size) in record.items():
            data = wheel.read(name)
            assert base64.urlsafe_b64decode(digest.removeprefix("sha256=") + "=") == hashlib.sha256(data).digest()
            assert int(size) == len(data)
        assert "cordwood/py.typed" in record
        assert wheel.getinfo("cordwood/bin/cordwood").external_attr >> 16 == 0o100755
        assert wheel.read(f"{info}/licenses/THIRD-PARTY-NOTICES.txt") == b"the notices"
        assert wheel.read(f"{info}/licenses/LICENSE") == (ROOT / "LICENSE").read_bytes()
        assert f"Tag: {tag}\n" in wheel.read(f"{info}/WHEEL").decode()
        assert {entry.date_time for entry in wheel.infolist()} == {(2023, 11, 14, 22, 13, 20)}


def test_pip_and_the_script_build_the_same_bytes(binary, tmp_path):
    by_script = Path(build_wheel(binary, tmp_path / "script", umask=0o077))
    os.utime(binary, (0, 0))
    run(*PIP, "wheel", "--no-index", f"--config-settings=binary={binary}", "-w", tmp_path / "pip", ROOT)
    assert (tmp_path / "pip" / by_script.name).read_bytes() == by_script.read_bytes()


def test_requirements_are_read_as_readelf_reads_them():
    executable = read_executable(Path(harness.binary()).read_bytes())
    listing = run("readelf", "--wide", "--dynamic", "--version-info", harness.binary(), env={"PATH": os.defpath})
    assert executable.libraries == re.findall(r"\(NEEDED\).*\[(.+)\]", listing)
    assert executable.symbol_versions == re.findall(r"Name: (\S+)", listing.partition("Version needs")[2])


@pytest.mark.parametrize(
    ("libraries", "versions", "tag"),
    [
        (["libc.so.6", "libm.so.6"], ["GLIBC_2.9", "GLIBC_2.34", "GLIBC_2.2.5"], "manylinux_2_34_aarch64"),
        (["libc.so.6"], ["GLIBC_2.34", "GLIBC_ABI_DT_RELR"], "manylinux_2_36_aarch64"),
        ([], [], "manylinux_2_17_aarch64"),
        (["libc.so.6", "libzstd.so.1"], ["GLIBC_2.34"], "linux_aarch64"),
    ],
)
def test_the_tag_promises_only_what_holds(libraries, versions, tag):
    assert Executable("aarch64", libraries, versions).platform_tag == tag


def test_an_unsuitable_binary_is_rejected(binary, tmp_path):
    other = "aarch64" if platform.machine() == "x86_64" else "x86_64"
    assert f"not for {other}" in build_wheel(binary, tmp_path / "out", other, code=1)
    binary.write_bytes(binary.read_bytes()[:1000])
    assert "truncated" in build_wheel(binary, tmp_path / "out", code=1)
    assert "not a Linux executable" in build_wheel(ROOT / "LICENSE", tmp_path / "out", code=1)
    assert not (tmp_path / "out").exists()


@pytest.mark.parametrize(
    ("settings", "message"),
    [({"binray": "x"}, "unknown setting 'binray'"), ({"page": "no"}, "on or off"), ({"binary": "x"}, "not a file")],
)
def test_a_bad_build_setting_is_rejected(settings, message, tmp_path):
    with pytest.raises(SystemExit, match=message):
        pip_backend.build_wheel(str(tmp_path), settings)


@pytest.mark.parametrize(("codename", "version"), [("bookworm", "1.81"), ("trixie", ""), ("noble", ""), (None, "")])
def test_only_debian_12_needs_a_version_in_the_names_of_boost(codename, version, tmp_path):
    if codename:
        (tmp_path / "os-release").write_text(f'NAME="Some Linux"\nVERSION_CODENAME={codename}\n')
    expected = (f"libboost{version}-dev", f"libboost-json{version}-dev")
    assert source_build.boost_packages(tmp_path / "os-release") == expected


def test_missing_packages_are_named(tmp_path, monkeypatch):
    harness.skip_if(probes.why_no_programs(*source_build.PAGE_PROGRAMS))
    assert source_build.missing_packages(with_page=True) == []
    monkeypatch.setenv("CXXFLAGS", f"-nostdinc -I{tmp_path}")
    libraries = source_build.missing_packages(with_page=True)
    of_dev = re.search(r"^libraries=\((.*?)\)", (ROOT / "tools/dev/tools.sh").read_text(), re.DOTALL | re.MULTILINE)[1]
    # `./dev` lists Debian 12's Boost as an alternative.
    assert {name.replace("1.81", "") for name in (*libraries, source_build.BOOST_JSON)} == set(
        re.findall(r"[\w-]+-dev", re.sub(r'"\S+\|', "", of_dev))
    )
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("CXX", raising=False)
    with pytest.raises(
        SystemExit, match=r"apt-get install g\+\+ cmake ninja-build pkgconf binutils nodejs npm\n.*page=off"
    ):
        pip_backend.build_wheel(str(tmp_path))


@pytest.mark.long
@pytest.mark.parametrize("with_ccache", [True, False])
def test_a_source_distribution_configures_like_the_release_preset(with_ccache, tmp_path):
    with tarfile.open(tmp_path / pip_backend.build_sdist(str(tmp_path))) as archive:
        archive.extractall(tmp_path)
    (source,) = tmp_path.glob("cordwood-*/")
    (tmp_path / "bin").mkdir()
    for program in Path("/usr/bin").iterdir():
        if with_ccache or program.name != "ccache":
            (tmp_path / "bin" / program.name).symlink_to(program)
    program = "import source_build; source_build.configure(with_page=False)"
    env = {"PATH": str(tmp_path / "bin")}
    run(sys.executable, "-c", program, cwd=source / "python", env=env)
    assert ("ccache" in run("ninja", "-t", "commands", "cordwood", cwd=source / "build/release")) == with_ccache
    commands = (source / "build/release/compile_commands.json").read_text().splitlines()
    run("cmake", "--preset", "release", "--fresh", "-DCORDWOOD_TESTS=OFF", "-DCORDWOOD_PAGE=OFF", cwd=source, env=env)
    assert commands == (source / "build/release/compile_commands.json").read_text().splitlines()


@pytest.mark.long
@pytest.mark.timeout(7200)
def test_installation_from_a_git_url(tmp_path):
    """Compiles the last commit. After `./dev build`, nearly every object comes from the compiler cache."""
    run(sys.executable, "-m", "venv", tmp_path / "venv")
    commit = run("git", "rev-parse", "HEAD", cwd=ROOT).strip()
    run(tmp_path / "venv/bin/pip", "install", f"git+file://{ROOT}@{commit}")
    assert commit[:12] in run(tmp_path / "venv/bin/cordwood", "--version")
    (info,) = tmp_path.glob("venv/lib/*/site-packages/cordwood-*.dist-info")
    assert "manylinux" in (info / "WHEEL").read_text()
    assert "libzstd" in (info / "licenses/THIRD-PARTY-NOTICES.txt").read_text()
    program = """if True:
        import cordwood, subprocess
        with cordwood.Broker(topics={"orders": 3}) as broker:
            topic = ["--bootstrap-server", broker.bootstrap_servers, "--topic", "orders"]
            subprocess.run([cordwood.binary_path(), "console-producer", *topic], input=b"hello\\n", check=True)
            first = ["--from-beginning", "--max-messages", "1"]
            subprocess.run([cordwood.binary_path(), "console-consumer", *topic, *first], check=True)
    """
    assert "hello\n" in run(tmp_path / "venv/bin/python", "-c", program, cwd=tmp_path)
