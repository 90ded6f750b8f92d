"""./dev on machines of other people, each played by a few stand-ins for the programs that it calls."""
import os
import shutil
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))

# What a machine has unless a case says otherwise. Each stand-in writes down how it was called.
USUAL = {
    "dpkg-query": "printf 'installed '",
    "apt-get": "",
    "ccache": 'echo "$HOME/.cache/ccache"',
    "cmake": '[ "$1" = --preset ] && tree=build/$2 && mkdir -p $tree && touch $tree/build.ninja &&'
             ' echo CMAKE_HOME_DIRECTORY:INTERNAL=$PWD > $tree/CMakeCache.txt || true',
    "ninja": 'echo "[1/1] Linking"; ln -sf /bin/true "$2/cordwood"',
    "apt-cache": 'echo "  Candidate: 1"',
    "id": "echo 0",
    "sudo": '"$@"',
    "sleep": "",
}
MISSING_RE2 = 'case "$*" in *libre2-dev) exit 1 ;; *) printf "installed " ;; esac'


def on(machine, prepare=lambda folder: None, home="home", arguments=("build",)):
    """Runs `./dev ARGUMENTS` there: its exit code, what it said, what was called."""
    with tempfile.TemporaryDirectory(prefix="cordwood-dev-") as folder:
        clone, bin_, calls = (os.path.join(folder, name) for name in ("my clone", "bin", "calls"))
        os.mkdir(clone)
        os.mkdir(bin_)
        os.mkdir(os.path.join(folder, "home"))
        shutil.copy(os.path.join(ROOT, "dev"), clone)
        shutil.copytree(os.path.join(ROOT, "tools/dev"), os.path.join(clone, "tools/dev"))
        # A command that the machine maps to None does not exist there.
        for name in set(os.listdir("/usr/bin")) - set(USUAL) - set(machine):
            os.symlink(f"/usr/bin/{name}", os.path.join(bin_, name))
        for name, does in {**USUAL, **machine}.items():
            if does is None:
                continue
            path = os.path.join(bin_, name)
            with open(path, "w", encoding="ascii") as f:
                f.write(f'#!/bin/bash\necho "{name} $*" CCACHE_DIR=$CCACHE_DIR >> {calls}\n{does}\n')
            os.chmod(path, 0o755)
        open(calls, "w", encoding="ascii").close()
        prepare(clone)
        done = subprocess.run(["./dev", *arguments], cwd=clone, capture_output=True, text=True, timeout=60, check=False,
                              env={"PATH": bin_, "HOME": os.path.join(folder, home)})
        with open(calls, encoding="ascii") as f:
            return done.returncode, done.stderr.replace(clone, "CLONE"), f.read().replace(clone, "CLONE")


def check(condition, what, *seen):
    if not condition:
        sys.exit("\n".join(["FAILED: " + what, *map(str, seen)]))


def another_place(clone):
    os.makedirs(os.path.join(clone, "build/release"))
    for name in ("CMakeCache.txt", "build.ninja"):
        with open(os.path.join(clone, "build/release", name), "w", encoding="ascii") as f:
            f.write("CMAKE_HOME_DIRECTORY:INTERNAL=/elsewhere\n")


def check_package():
    def add_sysroot_script(clone):
        os.symlink("/bin/true", os.path.join(clone, "tools/arm64_sysroot.sh"))
        shutil.copytree(os.path.join(ROOT, "java"), os.path.join(clone, "java"))

    def package(processor, *options):
        machine = {"uname": f"echo {processor}", "python3": "", "javac": "", "mvn": ""}
        return on(machine, prepare=add_sysroot_script, arguments=("package", *options))

    for processor, options, expected in [
        ("x86_64", [], "build/release build/arm64"),
        ("aarch64", [], "build/release"),
        ("x86_64", ["--arch", "arm64"], "build/arm64"),
        ("x86_64", ["--arch=native", "--format", "deb", "--format=image"], "--format=deb --format=image build/release"),
        ("aarch64", ["--format", "jar"], "--format=jar build/release"),
    ]:
        code, said, calls = package(processor, *options)
        check(code == 0 and f"packaging/package.py {expected} CCACHE" in calls, f"package {options} on {processor}", said, calls)
        builds_jar = "--format=jar" in expected or "--format" not in expected
        check(("java/pom.xml" in calls) == builds_jar, f"package {options} fetches JUnit only for the jar", calls)

    for options, message in [
        (["--arch", "sparc"], "unknown architecture 'sparc'"),
        (["--arch"], "--arch needs a value"),
        (["--format", "rpm"], "unknown format 'rpm'"),
        (["deb"], "unknown option 'deb'"),
    ]:
        code, said, calls = package("x86_64", *options)
        check(code == 1 and message in said and "ninja" not in calls, f"package {options} fails before it builds", said, calls)


def check_other_systems():
    without_boost = 'case "$*" in *libboost*) exit 1 ;; *) printf "installed " ;; esac'
    debian_13 = 'case "$*" in *1.81*) ;; *) echo "  Candidate: 1.83" ;; esac'
    for machine, expected in [({}, "libboost1.81-dev libboost-json1.81-dev"), ({"apt-cache": debian_13}, "libboost-dev libboost-json-dev")]:
        code, said, calls = on({"dpkg-query": without_boost, **machine})
        check(code == 0 and f"--no-remove {expected} CCACHE" in calls, "the Boost that apt offers is installed", said, calls)

    code, said, calls = on({"clang++-19": "echo 19.1.7"}, arguments=("run",))
    check(code == 0 and "--preset dev" in calls and "COMPILER=clang++-19" in calls, "run builds the dev preset", said, calls)
    check("[1/1] Linking" in said, "a build shows its progress without a terminal", said)

    without_apt = {"apt-get": None, "dpkg-query": None, "ccache": None, "clang++-19": None, "clang++": "echo 14.0.6", "c++": ""}
    code, said, calls = on(without_apt, arguments=("run",))
    check(code == 0 and "COMPILER=c++ -DCMAKE_CXX_COMPILER_LAUNCHER= " in calls, "without apt, the installed tools serve", said, calls)

    code, said, calls = on({**without_apt, "ninja": None, "c++": "! grep -q -e re2/ -e boost/json"}, arguments=("run",))
    check(code == 1 and "packages: ninja-build libboost-json-dev libre2-dev\n" in said and "cmake" not in calls,
          "without apt, everything that is missing is listed at once", said, calls)


def main():
    code, said, calls = on({})
    check(code == 0 and "apt-get" not in calls, "a machine that has everything is left alone", said, calls)

    code, said, calls = on({"dpkg-query": MISSING_RE2})
    check(code == 0 and "install -y --no-install-recommends --no-remove libre2-dev" in calls, "what is missing is installed", said, calls)

    code, said, calls = on({"dpkg-query": 'case "$*" in *libre2-dev) printf "half-configured " ;; *) printf "installed " ;; esac'})
    check(code == 0 and "--no-remove libre2-dev" in calls, "so is what an interrupted installation has left", said, calls)

    code, said, calls = on({"dpkg-query": "printf 'installed installed '"})
    check(code == 0 and "apt-get" not in calls, "a package of two architectures is there", said, calls)

    busy = '[ -e "$HOME/free" ] || { touch "$HOME/free"; echo "E: Could not get lock /var/lib/apt/lists/lock." >&2; exit 100; }'
    code, said, calls = on({"dpkg-query": MISSING_RE2, "apt-get": busy})
    check(code == 0 and said.count("waiting for apt") == 1, "apt is waited for", said, calls)

    code, said, calls = on({"dpkg-query": MISSING_RE2, "apt-get": 'case "$*" in *update*) echo "E: no such source" >&2; exit 100 ;; esac'})
    check(code == 0 and "install" in calls, "a source that fails does not stop it", said, calls)

    code, said, calls = on({"dpkg-query": MISSING_RE2, "apt-get": 'case "$*" in *install*) echo "E: remove is disabled." >&2; exit 100 ;; esac'})
    check(code == 1 and "remove is disabled" in said and "apt-get install libre2-dev" in said, "why it cannot go on", said, calls)

    code, said, calls = on({"dpkg-query": MISSING_RE2, "id": "echo 1000", "sudo": "exit 1"})
    check(code == 1 and "apt-get install libre2-dev" in said, "what an administrator would have to do", said, calls)

    code, said, calls = on({}, prepare=another_place)
    check(code == 0 and "another source directory" in said and "cmake --preset release" in calls, "a copied clone is built anew", said, calls)

    code, said, calls = on({}, home="calls")  # a file: nobody can write below it
    check(code == 0 and "CCACHE_DIR=CLONE/build/ccache" in calls, "who has no home has the cache in the clone", said, calls)

    without_network = {
        "cmake": USUAL["cmake"] + '; case "$*" in *PAGE=OFF*) ;; *) echo CORDWOOD_PAGE:BOOL=ON >> build/release/CMakeCache.txt ;; esac',
        "ninja": 'case "$*" in *page_packages*) echo "npm error ENOTFOUND"; exit 1 ;; *) touch build/release/cordwood ;; esac'}
    code, said, calls = on(without_network)
    check(code == 0 and "ENOTFOUND" in said and "without the inspector's page" in said and "CORDWOOD_PAGE=OFF" in calls,
          "without npm's registry there is a broker without the page", said, calls)
    check_package()
    check_other_systems()
    print("passed")


if __name__ == "__main__":
    main()
