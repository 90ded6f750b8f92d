# Unmodified clients of several languages against the real binary; sanitized when the build is.
script_test(e2e.hostile COMMAND ${Python3_EXECUTABLE} tests/e2e/hostile_e2e.py TIMEOUT 600 SERIAL)
# Its bounds on memory are those of the product, not of a sanitizer's shadow.
set_tests_properties(e2e.hostile PROPERTIES ENVIRONMENT "CORDWOOD_BINARY=${CMAKE_SOURCE_DIR}/build/release/cordwood")
script_test(e2e.full_disk COMMAND ${Python3_EXECUTABLE} tests/e2e/full_disk_e2e.py TIMEOUT 600)
script_test(e2e.moves COMMAND ${Python3_EXECUTABLE} tests/e2e/moves_e2e.py TIMEOUT 900)
script_test(e2e.churn COMMAND ${Python3_EXECUTABLE} tests/e2e/churn_e2e.py TIMEOUT 600)
script_test(e2e.reassign COMMAND ${Python3_EXECUTABLE} tests/e2e/reassign_e2e.py TIMEOUT 600)
script_test(e2e.closed_streams COMMAND ${Python3_EXECUTABLE} tests/e2e/closed_streams_e2e.py TIMEOUT 120)
script_test(e2e.json COMMAND ${Python3_EXECUTABLE} tests/e2e/json_e2e.py TIMEOUT 600)
script_test(e2e.console_group COMMAND ${Python3_EXECUTABLE} tests/e2e/console_group_e2e.py TIMEOUT 120)
script_test(e2e.maintenance COMMAND ${Python3_EXECUTABLE} tests/e2e/maintenance_e2e.py TIMEOUT 600)
script_test(e2e.restart COMMAND ${Python3_EXECUTABLE} tests/e2e/restart_e2e.py TIMEOUT 600)
script_test(e2e.offline COMMAND ${Python3_EXECUTABLE} tests/e2e/offline_e2e.py TIMEOUT 600)
script_test(e2e.tools_doc COMMAND ${Python3_EXECUTABLE} tests/e2e/tools_doc.py TIMEOUT 600)
# The libraries as users install them: built by g++, without sanitizers.
script_test(e2e.embed COMMAND ${Python3_EXECUTABLE} tests/e2e/embed_e2e.py ${CMAKE_SOURCE_DIR}/build/release TIMEOUT 600)
script_test(e2e.golden COMMAND ${Python3_EXECUTABLE} tests/e2e/golden_e2e.py TIMEOUT 600)
script_test(e2e.kill COMMAND tests/with_clients.sh tests/e2e/kill_e2e.py TIMEOUT 600)
script_test(e2e.loading COMMAND tests/with_clients.sh tests/e2e/loading_e2e.py TIMEOUT 600 SERIAL)
script_test(e2e.descriptors COMMAND ${Python3_EXECUTABLE} tests/e2e/descriptors_e2e.py TIMEOUT 600)
# The same: what a crowd of connections costs.
script_test(e2e.inspector COMMAND ${Python3_EXECUTABLE} tests/e2e/inspector_e2e.py TIMEOUT 900 SERIAL)
set_tests_properties(e2e.inspector PROPERTIES ENVIRONMENT "CORDWOOD_BINARY=${CMAKE_SOURCE_DIR}/build/release/cordwood")
# The page's own parts, and the whole of it in Chromium: what it takes is that of the product's page.
script_test(page.units COMMAND tests/page_units.sh TIMEOUT 600)
script_test(e2e.page COMMAND tests/with_clients.sh tests/e2e/page_e2e.py TIMEOUT 1200 SERIAL LABELS full sampled)
set_tests_properties(e2e.page PROPERTIES ENVIRONMENT "CORDWOOD_BINARY=${CMAKE_SOURCE_DIR}/build/release/cordwood")
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/flights_e2e.py)
  # Up to 1.7 million records through eight clients: on the release build, which ./dev test makes as well.
  script_test(e2e.flights COMMAND tests/with_clients.sh tests/e2e/flights_e2e.py TIMEOUT 1500 LABELS full sampled)
  set_tests_properties(e2e.flights PROPERTIES ENVIRONMENT "CORDWOOD_BINARY=${CMAKE_SOURCE_DIR}/build/release/cordwood")
endif()
