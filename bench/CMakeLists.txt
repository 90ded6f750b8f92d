# One program per question asked; bench/run.sh builds and runs them beside Apache Kafka (./dev bench).
foreach(program make_batches append_bench lookup_bench open_bench recovery_bench compaction_bench
        retention_bench first_round_trip flush_bench coordinator_load replication_load security_load validation_bench)
  add_executable(${program} ${program}.cc)
  target_link_libraries(${program} PRIVATE cordwood_settings cordwood_base cordwood_io cordwood_record cordwood_storage
                        cordwood_protocol cordwood_client)
  set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench)
endforeach()
target_sources(first_round_trip PRIVATE client_records.cc)
target_sources(flush_bench PRIVATE client_records.cc)

add_executable(find_bench find_bench.cc)
target_link_libraries(find_bench PRIVATE cordwood_settings cordwood_offline)
set_target_properties(find_bench PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench)

add_executable(remote_lookup_bench remote_lookup_bench.cc)
target_link_libraries(remote_lookup_bench PRIVATE cordwood_settings cordwood_remote_log)
set_target_properties(remote_lookup_bench PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench)

add_executable(data_path_bench data_path_bench.cc)
target_link_libraries(data_path_bench PRIVATE cordwood_settings cordwood_broker)
set_target_properties(data_path_bench PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench)
# It counts allocations by operators of its own, which g++ sees inlined at one end only.
target_compile_options(data_path_bench PRIVATE -Wno-mismatched-new-delete)

add_subdirectory(broker)
