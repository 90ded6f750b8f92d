# Part of ./dev: what each kind of work needs. Tools that are not Debian packages go into build/tools.

# The first Boost is for Debian 12, whose default is too old.
libraries=(
  "libboost1.81-dev|libboost-dev" "libboost-json1.81-dev|libboost-json-dev" libzstd-dev liblz4-dev libsnappy-dev zlib1g-dev
  libdeflate-dev libfmt-dev libjemalloc-dev libre2-dev libssl-dev libxxhash-dev libcjose-dev libjansson-dev
  libprotobuf-dev libprotoc-dev
)

# need_build [CHOICE...]: what every build needs, and further packages. One call of apt is faster than several.
need_build() {
  local wanted=(cmake ninja-build pkgconf "${libraries[@]}" "$@")
  # The generators need the standard library, which python3-minimal does not have.
  python3 -c 'import json' 2>/dev/null || wanted+=(python3)
  if has_apt; then
    wanted+=(ccache mold)
    command -v node >/dev/null && command -v npm >/dev/null || wanted+=(nodejs npm)  # for the inspector's page
  elif ! command -v "${CXX:-c++}" >/dev/null; then
    die "there is no C++ compiler; install g++ 12 or clang 19, or a later version"
  fi
  need_packages "${wanted[@]}"
  command -v ccache >/dev/null || return 0
  # Objects are found in the cache whatever the clone's path is.
  export CCACHE_BASEDIR=$root CCACHE_NOHASHDIR=1
  # A user without a writable home, as in many containers, gets the caches in the clone.
  local cache
  cache=$(ccache --get-config cache_dir)
  if ! { mkdir -p "$cache" && [ -w "$cache" ]; } 2>/dev/null; then
    export CCACHE_DIR=$root/build/ccache npm_config_cache=$root/build/npm
  fi
}

# Prints the compiler of the `dev` preset. clang needs about half the time of g++, but only version 19 and later compile the code.
dev_compiler() {
  local compiler
  for compiler in clang++-19 clang++; do
    if [ "$("$compiler" -dumpversion 2>/dev/null | cut -d. -f1)" -ge 19 ] 2>/dev/null; then echo "$compiler"; return; fi
  done
  echo c++
}

need_dev_build() {
  if [ -n "${CXX:-}" ] || [ "$(dev_compiler)" != c++ ] || ! can_install; then need_build; else need_build "clang-19|clang"; fi
  [ -n "${CXX:-}" ] || [ "$(dev_compiler)" != c++ ] || need_command c++ g++
}

need_release_build() { if has_apt; then need_build g++; else need_build; fi; }
need_unit_tests() { need_packages libgtest-dev libgmock-dev; }
need_clang() { need_packages clang-19 libclang-rt-19-dev llvm-19; }  # llvm-19 symbolizes the sanitizers' reports
need_linters() {
  need_packages clang-19 clang-format-19 clang-tidy-22 python3-clang-19
  need_python_packages; need_java_formatter
}

# The container image takes BusyBox and netcat from this machine.
need_packaging() { need_packages binutils ca-certificates netcat-traditional; need_command busybox busybox; }
need_arm64() { need_packages g++-aarch64-linux-gnu; need_command qemu-aarch64 qemu-user; tools/arm64_sysroot.sh; }

need_package_tests() {
  need_packaging
  need_packages iproute2 procps strace
  ! command -v systemd-analyze >/dev/null || return 0
  need_packages libsystemd-shared  # for the libraries that it depends on
  unpack_packages systemd systemd libsystemd-shared
  mkdir -p "$tools/bin"
  cat >"$tools/bin/systemd-analyze" <<'EOT'
#!/bin/sh
unpacked=$(dirname "$0")/../systemd
export LD_LIBRARY_PATH="$(echo "$unpacked"/usr/lib/*/systemd)"
export SYSTEMD_UNIT_PATH="$unpacked/lib/systemd/system:$unpacked/usr/lib/systemd/system"
exec "$unpacked/usr/bin/systemd-analyze" "$@"
EOT
  chmod +x "$tools/bin/systemd-analyze"
  export PATH=$tools/bin:$PATH
}

# Prometheus and promtool, in build/tools/prometheus. The test starts the server itself, on loopback.
need_prometheus() {
  if command -v prometheus >/dev/null && command -v promtool >/dev/null; then return 0; fi
  local packages=(prometheus)
  ! can_install || update_package_lists
  # From Debian 13 on, promtool has a package of its own.
  if has_apt && [ "$(choose_package "promtool|prometheus")" = promtool ]; then packages+=(promtool); fi
  unpack_packages prometheus "${packages[@]}"
  export PATH=$tools/prometheus/usr/bin:$PATH
}

# Sets CHROMIUM if there is a browser or one can be installed. Without one, the page's tests are skipped.
# The headless shell is preferred, because Debian's full browser depends on a desktop's services.
want_browser() {
  [ -z "${CHROMIUM:-}" ] || return 0
  if ! command -v chromium-headless-shell chromium >/dev/null && can_install; then
    install_packages chromium-headless-shell fonts-dejavu-core || true
  fi
  CHROMIUM=$(command -v chromium-headless-shell || command -v chromium) || return 0
  export CHROMIUM
}

use_installed_minio() { [ ! -e "$tools/minio/.complete" ] || export PATH=$PATH:$tools/minio/bin; }

# Puts `minio` on the path if it is there already, or if micromamba can install conda-forge's into build/tools/minio.
# Debian has no package. Without it, the tests that need a real S3 server are skipped.
want_minio() {
  use_installed_minio
  ! command -v minio >/dev/null || return 0
  if ! command -v micromamba >/dev/null; then
    say "neither minio nor micromamba is on the path, so the tests on MinIO will be skipped"
    return 0
  fi
  rm -rf "$tools/minio"
  if step "installing MinIO from conda-forge into build/tools/minio" \
    micromamba create -q -y -p "$tools/minio" --override-channels -c conda-forge minio-server; then
    touch "$tools/minio/.complete"
    use_installed_minio
  else
    say "MinIO could not be installed, so its tests will be skipped"
  fi
}

# Apache Kafka 4.4.0, the oracle: build/tools/kafka-libs. CORDWOOD_KAFKA_LIBS names another folder with its jars.
need_kafka() {
  need_command javac default-jdk-headless
  if [ -n "${CORDWOOD_KAFKA_LIBS:-}" ]; then return 0; fi
  export CORDWOOD_KAFKA_LIBS=$tools/kafka-libs
  ! cmp -s tests/oracle/pom.xml "$CORDWOOD_KAFKA_LIBS/.complete" || return 0
  need_command mvn maven
  rm -rf "$CORDWOOD_KAFKA_LIBS"  # Maven would keep a jar that an interrupted run has left incomplete
  rm -f "$tools/kafka-classes.jsa"  # it fits only the jars that it was made from
  mkdir -p "$CORDWOOD_KAFKA_LIBS"
  step "fetching Apache Kafka 4.4.0 from Maven" \
    mvn -q -B -f tests/oracle/pom.xml dependency:copy-dependencies -DoutputDirectory="$CORDWOOD_KAFKA_LIBS"
  cp tests/oracle/pom.xml "$CORDWOOD_KAFKA_LIBS/.complete"
}

# fetch_jars VARIABLE FOLDER POM GOAL DESCRIPTION: fills build/tools/FOLDER with a goal of Maven's dependency plugin, and
# exports the folder as VARIABLE. If VARIABLE is set already, it names another folder with these jars.
fetch_jars() {
  [ -z "${!1:-}" ] || return 0
  local folder=$tools/$2
  export "$1=$folder"
  ! cmp -s "$3" "$folder/.complete" || return 0
  need_command mvn maven
  rm -rf "$folder"
  mkdir -p "$folder"
  step "fetching $5 from Maven" mvn -q -B -f "$3" "dependency:$4" -DoutputDirectory="$folder"
  cp "$3" "$folder/.complete"
}

# Apache Avro's Java library is the oracle of the Avro decoder.
need_avro() { fetch_jars CORDWOOD_AVRO_LIBS avro-libs tests/oracle/avro.xml copy-dependencies "Apache Avro"; }

# What the Java library is compiled with.
need_junit_api() {
  need_command javac default-jdk-headless
  fetch_jars CORDWOOD_JUNIT_API junit-api java/pom.xml copy-dependencies "JUnit's API"
}

# What the Java library is tested with.
need_junit() {
  need_junit_api; need_command mvn maven
  fetch_jars CORDWOOD_JUNIT_LIBS junit tests/oracle/junit.xml copy "JUnit 5 and 6"
}

# The jars against which the linter compiles the Java code.
need_java_lint_libraries() {
  need_kafka; need_avro; need_junit
  fetch_jars CORDWOOD_SPRING_API spring-api tools/spring_api.xml copy-dependencies "Spring's API"
}

need_java_formatter() {
  need_command javac default-jdk-headless
  fetch_jars CORDWOOD_JAVA_FORMATTER java-formatter tools/java_formatter.xml copy google-java-format
}

need_class_archive() {
  [ ! -e "$tools/kafka-classes.jsa" ] || return 0
  step "creating a class archive so that Apache Kafka starts faster" python3 tests/oracle/archive_classes.py ||
    say "the class archive could not be created; the tests will run without it"
}

# pytest, the Python linters, the Python Kafka clients and moto, in build/tools/venv.
need_python_packages() {
  python3 -c 'import ensurepip, venv' 2>/dev/null || need_packages python3-venv
  export CORDWOOD_VENV=$tools/venv
  ! cmp -s tests/e2e/requirements.txt "$CORDWOOD_VENV/.complete" || return 0
  python3 -m venv "$CORDWOOD_VENV"
  step "installing Python packages into build/tools/venv" \
    "$CORDWOOD_VENV/bin/pip" install -q --disable-pip-version-check -r tests/e2e/requirements.txt
  cp tests/e2e/requirements.txt "$CORDWOOD_VENV/.complete"
}

# The clients of other languages, and the commands that the tests call.
need_clients() {
  local name missing=()
  for name in openssl kcat curl git g++; do command -v "$name" >/dev/null || missing+=("$name"); done
  command -v node >/dev/null && command -v npm >/dev/null || missing+=(nodejs npm)
  need_packages procps "${missing[@]}"
  need_python_packages
  export CORDWOOD_NODE=$tools/node
  if [ ! -e "$CORDWOOD_NODE/.complete" ]; then
    mkdir -p "$CORDWOOD_NODE"
    cp tests/e2e/package.json tests/e2e/package-lock.json "$CORDWOOD_NODE/"
    (cd "$CORDWOOD_NODE" && step "installing kafkajs into build/tools/node" npm ci --silent --no-audit --no-fund)
    touch "$CORDWOOD_NODE/.complete"
  fi
}

# The clients that only the long scenarios use: older Java clients, and a program with franz-go and sarama.
need_long_clients() {
  if [ ! -e "$tools/old-clients/.complete" ]; then
    need_command mvn maven
    rm -rf "$tools/old-clients"
    step "fetching older Java clients from Maven" \
      mvn -q -B -f tests/oracle/old-clients.xml dependency:copy -DoutputDirectory="$tools/old-clients"
    touch "$tools/old-clients/.complete"
  fi
  need_command go golang-go ca-certificates
  local source=tests/scenarios/clients/go wanted toolchain
  wanted=go$(sed -n 's/^go //p' "$source/go.mod")
  if ! printf '%s\n' "$wanted" "$(cd / && go env GOVERSION)" | sort -CV; then
    # Debian's Go is too old for these clients, but it can fetch the Go project's own toolchain, which is a Go module.
    say "fetching $wanted"
    toolchain=golang.org/toolchain@v0.0.1-$wanted.linux-$(cd / && go env GOARCH)
    (cd / && go mod download "$toolchain")
    toolchain=$(cd / && go env GOMODCACHE)/$toolchain
    chmod +x "$toolchain"/bin/* "$toolchain"/pkg/tool/*/*
    # The test of examples/flights looks for it on the path.
    export PATH=$toolchain/bin:$PATH
  fi
  step "building the Go clients" env CGO_ENABLED=0 go build -C "$source" -buildvcs=false -o "$tools/go-client-driver" .
}

# Older releases of Apache Kafka, whose controllers the long scenarios use: build/tools/old-kafka/VERSION.
need_old_kafka() {
  local version libs
  for version in 4.0.0 4.1.0 4.2.0 4.3.0; do
    libs=$tools/old-kafka/$version
    [ ! -e "$libs/.complete" ] || continue
    need_command mvn maven
    rm -rf "$libs"
    step "fetching Apache Kafka $version from Maven" \
      mvn -q -B -f tests/oracle/pom.xml dependency:copy-dependencies -Dkafka.version="$version" \
      -DexcludeArtifactIds=rocksdbjni -DoutputDirectory="$libs"
    touch "$libs/.complete"
  done
}
