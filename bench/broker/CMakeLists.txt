# The programs of `./dev bench broker`, which builds every target of this folder.
function(broker_bench_program name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE cordwood_settings cordwood_base cordwood_record ${ARG_DEPS})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench UNITY_BUILD ON)
endfunction()

broker_bench_program(broker_load DEPS cordwood_protocol cordwood_client
                     SOURCES generator/batches.cc generator/clients.cc generator/main.cc generator/options.cc
                             generator/pipeline.cc generator/topic.cc generator/worker.cc)
broker_bench_program(bare_server DEPS cordwood_protocol cordwood_net
                     SOURCES bare/admin.cc bare/logs.cc bare/loop.cc bare/main.cc bare/output.cc)
broker_bench_program(count_batches DEPS cordwood_io SOURCES clients/count_batches.cc)
