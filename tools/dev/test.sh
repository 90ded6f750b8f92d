# Part of ./dev: the test tiers. tests/tiers.toml lists the tests of each part, and this file prepares what the part needs.

# Outcomes gather in one file, and the command ends with their summary. With CORDWOOD_RESULTS, several commands share a file.
start_results() {
  results=${CORDWOOD_RESULTS:-}
  [ -n "$results" ] || results=$(mktemp)
  trap finish_results EXIT
}

finish_results() {
  local status=$?
  trap - EXIT
  if ! python3 -c 'import tomllib' 2>/dev/null; then echo "0 passed, 1 failed, 0 skipped"; exit 1; fi
  [ "$status" = 0 ] || record --add-failure "./dev $verb ended early with status $status"
  record || status=1
  [ -n "${CORDWOOD_RESULTS:-}" ] || rm -f "$results"
  exit "$status"
}

record() { python3 -B tests/runner/results.py "$results" "$@"; }

# run_part PART PRESET [EXTRA_JOBS]: more tests run at once than there are cores, because many wait for a broker or a timeout.
run_part() {
  say "running the part '$1' in build/$2"
  interruptible env -u CORDWOOD_RESULTS python3 tests/supervise.py --exit-with-parent \
    python3 -B tests/runner/run_part.py "$1" --build "build/$2" --results "$results" --jobs "$((jobs + ${3:-2}))" --only "$only"
}

# build_test_programs PART PRESET [TARGET...]
build_test_programs() {
  local programs
  build_preset "$2" build.ninja
  programs=$(python3 -B tests/runner/run_part.py "$1" --build "build/$2" --programs)
  build_preset "$2" $programs "${@:3}"
}

long_parts() { PYTHONPATH=tests/runner python3 -B -c 'import tiers; tiers.print_long_parts()'; }
check_long_parts() { PYTHONPATH=tests/runner python3 -B -c 'import sys, tiers; tiers.check_long_parts(sys.argv[1:])' "$@"; }

# prepare_dev_tree [TARGET...]: the program that `./dev run` starts, the clients, Kafka and the given test programs.
prepare_dev_tree() {
  need_dev_build; need_unit_tests; need_kafka; need_avro; need_clients; need_class_archive
  configure dev CORDWOOD_TESTS=ON
  build_preset dev cordwood "$@"
}

prepare_release_tree() {
  prepare_dev_tree; need_release_build; need_package_tests; need_junit
  configure release CORDWOOD_TESTS=ON
  build_preset release cordwood
}

test_everyday() {
  prepare_dev_tree all
  want_browser
  run_part test dev
}

test_ci() {
  local checks units
  prepare_dev_tree; need_linters; need_java_lint_libraries; need_clang; need_junit
  checks=$(python3 -B tests/runner/run_part.py checks --build build/dev --list --only "$only")
  units=$(python3 -B tests/runner/run_part.py sanitized-units --build build/dev --list --only "$only")
  [ -n "$checks$units" ] || die "no test of ./dev test ci matches '$only'; tests/tiers.toml lists the names"
  [ -z "$checks" ] || run_part checks dev 0
  [ -n "$units" ] || return 0
  build_test_programs sanitized-units asan+ubsan fuzz_replay
  run_part sanitized-units asan+ubsan 1
}

# test_packages [PYTEST_ARGUMENT...]
test_packages() {
  [ -e dist/SHA256SUMS ] || die "dist/ has no packages; run ./dev package first"
  need_command kcat kcat; need_python_packages; need_package_tests; need_packages debootstrap; need_junit
  [ "$(uname -m)" = aarch64 ] || need_command qemu-aarch64 qemu-user
  say "testing the packages in dist/"
  rm -f build/packages.xml
  as_root env CORDWOOD_PART=packages "PATH=$PATH" "CORDWOOD_JUNIT_API=$CORDWOOD_JUNIT_API" \
    "CORDWOOD_BINARY=$root/build/release/cordwood" \
    "CORDWOOD_RELEASE_BINARY=$root/build/release/cordwood" python3 tests/supervise.py --exit-with-parent \
    "$CORDWOOD_VENV/bin/python" -B -m pytest \
    --junitxml=build/packages.xml tests/scenarios/test_{packages,container_image}.py "$@" || [ $? = 1 ]
  record --add-report build/packages.xml
}

test_long_part() {
  case $1 in
    kafka) prepare_dev_tree; need_kafka_suite; run_part "$1" dev 0 ;;
    tsan) prepare_dev_tree; need_clang; want_minio; build_preset tsan cordwood threads_test; run_part "$1" tsan 0 ;;
    asan)
      prepare_dev_tree; need_clang; want_browser; want_minio
      build_test_programs "$1" asan+ubsan cordwood fuzz_tools_replay
      run_part "$1" asan+ubsan 1
      ;;
    # The extra job is for the soak test, whose load is light.
    release) prepare_release_tree; need_clang; run_part "$1" release 1 ;;
    # Most of the simulated code is not optimized in build/dev.
    simulation)
      need_release_build; need_unit_tests
      configure release CORDWOOD_TESTS=ON
      build_test_programs "$1" release
      run_part "$1" release 0
      ;;
    packages) verb_package; test_packages ;;
    *)
      prepare_dev_tree all drivers; need_long_clients; need_old_kafka; need_packages iproute2; want_browser
      [ "$1" != broker ] || need_prometheus
      [ "$1" != cluster ] || want_minio
      run_part "$1" dev 1
      ;;
  esac
}

# test_long [PART...]
test_long() {
  local part parts=$*
  check_long_parts "$@"
  [ $# -gt 0 ] || parts=$(long_parts | cut -d' ' -f1)
  start_results
  for part in $parts; do test_long_part "$part"; done
}

verb_test() {
  local words=()
  only='*'
  while [ $# -gt 0 ]; do
    case $1 in
      --only) only=${2:-}; shift 2 || die "--only needs a pattern" ;;
      *) words+=("$1"); shift ;;
    esac
  done
  set -- "${words[@]}"
  case ${1:-} in
    "") start_results; test_everyday ;;
    -h | --help) usage ;;
    ci) start_results; test_ci ;;
    long)
      python3 -c 'import tomllib' 2>/dev/null || need_packages python3
      if [ "${2:-}" = --list ]; then long_parts; else test_long "${@:2}"; fi
      ;;
    quick)
      start_results
      need_dev_build; need_unit_tests; need_clang
      build_preset quick ${2:+"$2"}
      [ -z "${2:-}" ] || only="$2.*"
      run_part quick quick 0
      ;;
    # The test of reproducibility packages everything twice more, so it is left to the long part.
    packages) start_results; test_packages -k "not reproducible" "${@:2}" ;;
    *) die "unknown test suite '$1'; use ci, long, quick or packages, or no argument for the usual tests" ;;
  esac
}

verb_scenario() {
  prepare_dev_tree; need_junit
  use_installed_minio
  exec tests/with_clients.sh -m pytest "$@"
}

verb_fuzz() {
  if [ $# = 0 ]; then
    printf 'decoders that can be fuzzed:\n' >&2
    ls tests/fuzz/fuzz_*.cc | sed 's,.*/fuzz_,  ,; s,\.cc$,,'
    return 0
  fi
  local name=${1#fuzz_} seconds=${2:-60}
  name=${name//-/_}
  [ -e "tests/fuzz/fuzz_$name.cc" ] || die "unknown decoder '$1'; run ./dev fuzz to list the decoders"
  need_dev_build; need_unit_tests; need_clang
  build_preset fuzz "fuzz_$name"
  local work=build/fuzz-work/$name
  mkdir -p "$work"
  say "fuzzing $name for $seconds seconds; new inputs are saved in $work"
  # An input that fails is saved there as crash-..., and belongs in the corpus once the bug is fixed.
  build/fuzz/tests/fuzz/"fuzz_$name" -max_total_time="$seconds" -rss_limit_mb=2048 -timeout=20 -artifact_prefix="$work/" \
    "$work" "tests/fuzz/corpus/$name"
}
