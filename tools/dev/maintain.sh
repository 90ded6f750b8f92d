# Part of ./dev: linters, generated files and benchmarks.

verb_lint() {
  need_dev_build; need_unit_tests; need_linters; need_java_lint_libraries
  build_preset dev cordwood
  python3 tools/lint.py
  python3 tools/check_structure.py
  tests/with_clients.sh tools/lint_new_code.py
}

verb_fmt() {
  need_linters
  tests/with_clients.sh tools/lint_new_code.py --fix
}

verb_golden() {
  need_dev_build; need_unit_tests
  configure dev CORDWOOD_TESTS=ON
  build_preset dev
  say "rewriting golden files"
  CORDWOOD_REWRITE_GOLDEN=1 GTEST_FILTER='*olden*' ctest --test-dir build/dev -L googletest -j "$jobs" --output-on-failure --no-tests=error
  git status --short tests/golden
}

verb_shots() {
  need_dev_build; need_clients; want_browser
  configure dev CORDWOOD_TESTS=ON
  build_preset dev cordwood
  tests/with_clients.sh tests/e2e/page_e2e.py shots "${1:-docs/pictures}"
}

verb_generate() {
  need_command python3 python3
  python3 tools/inspector_api.py src/inspector/api.schema --ts web/src/lib/api.ts
  python3 tools/configuration_page.py
  git status --short docs/reference/configuration.md web/src/lib
}

verb_hot_functions() {
  need_release_build; need_kafka; need_command openssl openssl; need_python_packages; need_command perf linux-perf
  build_preset bench cordwood bench/broker/all
  say "profiling the broker under load"
  python3 tools/hot_functions.py build/bench/cordwood
}

verb_bench() {
  need_release_build; need_kafka
  need_packages libbenchmark-dev
  if [ "${1:-}" = broker ]; then
    need_command openssl openssl; need_python_packages
    build_preset bench cordwood bench/broker/all
  elif [ "${1:-}" = metadata ]; then
    build_preset bench cordwood
  elif [ "${1:-}" = tiered ]; then
    need_python_packages; want_minio
    build_preset bench cordwood bench/broker_load bench/remote_lookup_bench
  elif [ "${1:-}" = decode ]; then
    need_avro
    build_preset bench cordwood
  elif [ "${1:-}" = junit ]; then
    need_junit_api
    fetch_jars CORDWOOD_SPRING_LIBS spring-libs bench/junit/pom.xml copy-dependencies "Spring's embedded Kafka"
    build_preset bench cordwood
  else
    build_preset bench
  fi
  bench/run.sh "$@"
}
