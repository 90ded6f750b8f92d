# Part of ./dev: building, running and packaging.

# prepare_tree PRESET: build/PRESET may have been left by another user or another clone.
prepare_tree() {
  local tree
  for tree in build "build/$1"; do
    [ ! -e "$tree" ] || [ -w "$tree" ] ||
      die "$tree belongs to $(stat -c %U "$tree"); to take ownership, run: sudo chown -R $(id -un) '$root/build'"
  done
  # A copied or moved clone would build the sources of the old one.
  if [ -e "build/$1/CMakeCache.txt" ] && ! grep -qxF "CMAKE_HOME_DIRECTORY:INTERNAL=$root" "build/$1/CMakeCache.txt"; then
    say "build/$1 was configured for another source directory; rebuilding it"
    rm -rf "build/$1"
  fi
}

# configure PRESET [NAME=VALUE...]: configures build/PRESET, unless it exists and has these settings.
configure() {
  local preset=$1 setting options=() output
  shift
  prepare_tree "$preset"
  if [ -e "build/$preset/build.ninja" ]; then
    for setting in "$@"; do
      grep -qx "${setting%%=*}:[A-Z]*=${setting#*=}" "build/$preset/CMakeCache.txt" || options+=("-D$setting")
    done
    [ ${#options[@]} -gt 0 ] || return 0
    options+=(-S . -B "build/$preset")
  else
    options=(--preset "$preset")
    # The commands that run tests turn them on. Until then the page needs fewer npm packages, and GoogleTest may be missing.
    [[ $preset != dev && $preset != release ]] || options+=(-DCORDWOOD_TESTS=OFF)
    [ "$preset" != dev ] || options+=("-DCMAKE_CXX_COMPILER=${CXX:-$(dev_compiler)}")
    command -v ccache >/dev/null || options+=(-DCMAKE_CXX_COMPILER_LAUNCHER=)
    options+=("${@/#/-D}")
  fi
  say "configuring build/$preset"
  output=$(cmake "${options[@]}" 2>&1) || { printf '%s\n' "$output" >&2; die "cmake failed"; }
}

# build_preset PRESET [TARGET...]
build_preset() {
  local preset=$1
  shift
  configure "$preset"
  # Huge pages for the compilers' heaps save about a tenth of clang's time.
  local -x GLIBC_TUNABLES=glibc.malloc.hugetlb=1 NINJA_STATUS='[%f/%t, %e s] '
  local command=(ninja -C "build/$preset" -j "$(compile_jobs)" "$@")
  # Outside a terminal, ninja prints nothing until a unit is done, and a unit can take minutes.
  if [ -t 2 ]; then say "building build/$preset"; "${command[@]}" >&2; else step "building build/$preset" "${command[@]}"; fi ||
    die "the build failed"
}

# A compiler needs up to 2 GiB for a unit, so a small machine runs fewer of them than it has cores.
compile_jobs() {
  local fitting
  fitting=$(awk '/^MemTotal:/ { print int($2 / 1900000) }' /proc/meminfo)
  if [ -n "${JOBS:-}" ] || [ "$fitting" -ge "$jobs" ]; then echo "$jobs"; else echo $((fitting > 0 ? fitting : 1)); fi
}

# build_program PRESET: a machine that cannot reach npm's registry gets a broker without the inspector's page.
build_program() {
  local tree=build/$1
  configure "$1"
  if grep -qx "CORDWOOD_PAGE:BOOL=ON" "$tree/CMakeCache.txt" && [ ! web/node_modules/.for-page -nt web/package-lock.json ] &&
    ! step "fetching the npm packages for the inspector's page" ninja -C "$tree" page_packages; then
    say "npm failed, so the broker will be built without the inspector's page. To try again, run: cmake $tree -DCORDWOOD_PAGE=ON"
    configure "$1" CORDWOOD_PAGE=OFF
  fi
  build_preset "$1" cordwood
}

# The profile-guided build: docs/contributing/decisions/0017-profile-guided-build.md
build_pgo() {
  need_kafka; need_command openssl openssl; need_python_packages
  build_preset bench bench/broker/all
  say "step 1 of 3: building a broker that records a profile"
  configure pgo CORDWOOD_PGO=generate
  build_preset pgo cordwood
  # If a later step fails, this slow program must not pass for the result.
  mkdir -p build/pgo/instrumented
  mv build/pgo/cordwood build/pgo/instrumented/
  say "step 2 of 3: running it under load"
  find build/pgo -name '*.gcda' -delete
  CORDWOOD_BINARY=$root/build/pgo/instrumented/cordwood PYTHONPATH=bench python3 -m broker train
  [ -n "$(find build/pgo -name '*.gcda')" ] || die "the broker wrote no profile into build/pgo; unset GCOV_PREFIX if it is set"
  say "step 3 of 3: building with the profile"
  configure pgo CORDWOOD_PGO=use
  build_preset pgo cordwood
  say "the program is build/pgo/cordwood"
}

verb_build() {
  local preset=${1:-release}
  if [ "$preset" = dev ]; then need_dev_build; else need_release_build; fi
  case $preset in
    dev | release) build_program "$preset" ;;
    pgo) build_pgo ;;
    arm64) need_arm64; build_preset arm64 cordwood ;;
    debug | bench) need_unit_tests; build_preset "$preset" ;;
    *) need_unit_tests; need_clang; build_preset "$preset" ;;
  esac
}

verb_package() {
  local architecture=all options=() presets=() preset
  while [ $# -gt 0 ]; do
    case $1 in
      --arch=* | --format=*) set -- "${1%%=*}" "${1#*=}" "${@:2}"; continue ;;
      --arch) architecture=${2:-} ;;
      --format)
        [[ ${2:-} =~ ^(tarball|deb|wheel|image|jar|rootfs)$ ]] ||
          die "unknown format '${2:-}'; use tarball, deb, wheel, image, jar or rootfs"
        options+=("--format=$2")
        ;;
      *) die "unknown option '$1'; package takes --arch and --format" ;;
    esac
    shift 2 || die "$1 needs a value"
  done
  case $(uname -m):$architecture in
    x86_64:all) presets=(release arm64) ;;
    x86_64:arm64 | x86_64:aarch64) presets=(arm64) ;;
    *:all | *:native | x86_64:x86_64 | x86_64:amd64 | aarch64:arm64 | aarch64:aarch64) presets=(release) ;;
    *:x86_64 | *:amd64) die "packages for x86_64 can only be built on an x86-64 machine" ;;
    *) die "unknown architecture '$architecture'; use x86_64, arm64 or native" ;;
  esac
  need_release_build; need_packaging
  if [[ ${#options[@]} = 0 || ${options[*]} = *=jar* ]]; then need_junit_api; fi
  for preset in "${presets[@]}"; do verb_build "$preset"; done
  say "packaging into dist/"
  python3 packaging/package.py "${options[@]}" "${presets[@]/#/build/}"
}

verb_run() {
  verb_build dev
  exec build/dev/cordwood "$@"
}

verb_cluster() {
  case " $* " in
    *" -h "* | *" --help "*) need_command python3 python3 ;;
    *) verb_build dev; need_kafka ;;
  esac
  exec python3 tools/cluster_launcher.py "$@"
}
