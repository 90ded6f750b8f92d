# Part of ./dev: the system's packages. With apt it installs them. Without apt it lists what is missing.

as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; else
    command -v sudo >/dev/null || die "this step needs root or sudo: $*"
    sudo "$@"
  fi
}

has_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }
can_install() { has_apt && { [ "$(id -u)" = 0 ] || command -v sudo >/dev/null; }; }

# have_package CHOICE: whether one of the packages of a CHOICE, such as "clang-19|clang", is completely installed.
have_package() {
  local package
  for package in ${1//|/ }; do
    # dpkg prints one word for each architecture.
    [[ " $(dpkg-query -W -f='${db:Status-Status} ' "$package" 2>/dev/null)" != *" installed "* ]] || return 0
  done
  return 1
}

# Prints the first package of a CHOICE that apt offers, or else the last one.
choose_package() {
  local package
  for package in ${1//|/ }; do
    [[ $1 != *"|"* || $(LC_ALL=C apt-cache policy "$package" 2>/dev/null) != *"Candidate: "[0-9]* ]] || break
  done
  printf '%s\n' "$package"
}

# apt_get ARGUMENT...: waits while apt is in use, as it is on a new machine that updates itself.
apt_get() {
  local output waits=
  until output=$(as_root env DEBIAN_FRONTEND=noninteractive LC_ALL=C apt-get -qq -o DPkg::Lock::Timeout=600 "$@" 2>&1); do
    case $output in *"Could not get lock"*) ;; *) printf '%s\n' "$output" >&2; return 1 ;; esac
    [ -n "$waits" ] || say "waiting for apt, which another process is using"
    waits=yes
    sleep 2
  done
}

update_package_lists() {
  [ -z "${lists_are_updated:-}" ] || return 0
  lists_are_updated=yes
  # A source that does not respond is no reason to stop, because apt may know the packages already.
  step "updating the package lists" apt_get update ||
    say "some package lists could not be updated; continuing with the existing ones"
}

# On a system without apt, these headers and commands stand for the packages. Any other package has a command of its own name.
declare -A evidence=(
  [libboost-dev]=boost/beast.hpp [libboost-json-dev]=boost/json.hpp [libzstd-dev]=zstd.h [liblz4-dev]=lz4.h
  [libsnappy-dev]=snappy.h [zlib1g-dev]=zlib.h [libfmt-dev]=fmt/format.h [libjemalloc-dev]=jemalloc/jemalloc.h
  [libre2-dev]=re2/re2.h [libssl-dev]=openssl/ssl.h [libxxhash-dev]=xxhash.h [libcjose-dev]=cjose/cjose.h
  [libjansson-dev]=jansson.h [libdeflate-dev]=libdeflate.h [libgtest-dev]=gtest/gtest.h [libgmock-dev]=gmock/gmock.h
  [libbenchmark-dev]=benchmark/benchmark.h [ninja-build]=ninja [pkgconf]=pkg-config [clang-19]=clang++-19
  [libclang-rt-19-dev]=clang++-19 [llvm-19]=llvm-symbolizer-19 [python3-clang-19]=clang++-19 [binutils]=objcopy
  [iproute2]=ip [procps]=pgrep [ca-certificates]=openssl [netcat-traditional]=nc [g++-aarch64-linux-gnu]=aarch64-linux-gnu-g++
  [libprotobuf-dev]=google/protobuf/descriptor.h [libprotoc-dev]=google/protobuf/compiler/parser.h
)

# is_present CHOICE
is_present() {
  if has_apt; then have_package "$1"; return; fi
  local package=${1##*|}
  local file=${evidence[$package]:-$package}
  case $file in
    *.h | *.hpp) "${CXX:-c++}" -E -x c++ - <<<"#if !__has_include(<$file>)"$'\n#error\n#endif' >/dev/null 2>&1 ;;
    *) command -v "$file" >/dev/null ;;
  esac
}

# install_packages CHOICE...: installs the missing ones. If it cannot, it prints what to do and fails.
install_packages() {
  local missing=() choice
  for choice in "$@"; do is_present "$choice" || missing+=("$choice"); done
  [ ${#missing[@]} -gt 0 ] || return 0
  if ! has_apt; then
    say "this system has no apt; install its equivalents of these Debian packages: ${missing[*]##*|}"
    return 1
  fi
  ! can_install || update_package_lists
  mapfile -t missing < <(for choice in "${missing[@]}"; do choose_package "$choice"; done)
  if ! can_install; then
    say "installing packages needs root or sudo; ask an administrator to run: apt-get install ${missing[*]}"
    return 1
  fi
  # Never remove a package of the user's: Boost 1.81 and Debian 12's usual 1.74 exclude each other.
  step "installing Debian packages: ${missing[*]}" apt_get install -y --no-install-recommends --no-remove "${missing[@]}" || {
    say "to see why the packages could not be installed, run: apt-get install ${missing[*]}"
    return 1
  }
}

need_packages() { install_packages "$@" || die "some packages are missing"; }

# need_command COMMAND CHOICE...: the packages, unless the command is there already, from whichever source.
need_command() { command -v "$1" >/dev/null || need_packages "${@:2}"; }

# unpack_packages FOLDER PACKAGE...: unpacks packages into build/tools/FOLDER. Installing them would install their services.
unpack_packages() {
  local folder=$tools/$1 archive
  shift
  [ ! -e "$folder/.complete" ] || return 0
  has_apt || die "this step needs these Debian packages, and this system has no apt: $*"
  ! can_install || update_package_lists
  rm -rf "$folder"
  mkdir -p "$folder"
  (cd "$folder" && step "unpacking $* into ${folder#"$root/"}" apt-get -qq -o "APT::Sandbox::User=$(id -un)" download "$@")
  for archive in "$folder"/*.deb; do dpkg-deb --extract "$archive" "$folder"; rm "$archive"; done
  touch "$folder/.complete"
}
