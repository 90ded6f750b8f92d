# Against Apache Kafka 4.4.0 itself; the jars are in $CORDWOOD_KAFKA_LIBS (./dev sets it).

# driver(<name> <source> <libraries...>): our side of a comparison. Only the long tests need the target `drivers`.
add_custom_target(drivers)
function(driver name source)
  add_executable(${name} EXCLUDE_FROM_ALL ${source})
  target_link_libraries(${name} PRIVATE cordwood_settings ${ARGN})
  cordwood_use_precompiled_header(${source} library)
  add_dependencies(drivers ${name})
endfunction()

script_test(differential.schemas COMMAND ${Python3_EXECUTABLE} tests/differential/schema_against_jar.py)
script_test(differential.configs COMMAND ${Python3_EXECUTABLE} tests/differential/configs_against_jar.py)

driver(message_echo message_echo.cc cordwood_protocol_message_testing
       cordwood_broker_records_metadata_record_testing cordwood_broker_records_group_record_testing
       cordwood_broker_records_share_state_record_testing
       cordwood_broker_records_transaction_record_testing GTest::gtest)
script_test(differential.messages COMMAND ${Python3_EXECUTABLE} tests/differential/messages_against_jar.py
                                          $<TARGET_FILE:message_echo>)

driver(assignors_driver assignors/assignors_driver.cc cordwood_client)
script_test(differential.assignors COMMAND ${Python3_EXECUTABLE} tests/differential/assignors/assignors.py $<TARGET_FILE:assignors_driver>)
driver(server_side_driver assignors/server_side_driver.cc cordwood_broker)
script_test(differential.server_side COMMAND ${Python3_EXECUTABLE} tests/differential/assignors/server_side.py $<TARGET_FILE:server_side_driver>)
script_test(differential.simple_assignor COMMAND ${Python3_EXECUTABLE} tests/differential/assignors/simple.py $<TARGET_FILE:server_side_driver>)

driver(metadata_driver metadata_driver.cc cordwood_broker)
script_test(differential.metadata_takeover COMMAND ${Python3_EXECUTABLE} tests/differential/metadata_takeover.py
                                                   $<TARGET_FILE:metadata_driver> TIMEOUT 900)

script_test(differential.failed_directories COMMAND ${Python3_EXECUTABLE} tests/differential/failed_directories.py TIMEOUT 900)
script_test(differential.lost_directories COMMAND ${Python3_EXECUTABLE} tests/differential/lost_directories.py TIMEOUT 900)
script_test(differential.interrupted_move COMMAND ${Python3_EXECUTABLE} tests/differential/interrupted_move.py TIMEOUT 900 SERIAL)
script_test(differential.loading_groups COMMAND ${Python3_EXECUTABLE} tests/differential/loading_groups.py TIMEOUT 600)
script_test(differential.byte_identity COMMAND ${Python3_EXECUTABLE} tests/differential/byte_identity.py)
script_test(differential.damage_takeover COMMAND tests/with_clients.sh tests/differential/damage_takeover.py TIMEOUT 1500)
script_test(differential.damage_repair COMMAND ${Python3_EXECUTABLE} tests/differential/damage_repair.py TIMEOUT 1500)
script_test(differential.takeover COMMAND tests/with_clients.sh tests/differential/takeover.py TIMEOUT 1500)
script_test(differential.swap COMMAND tests/with_clients.sh tests/differential/swap.py TIMEOUT 900)
script_test(differential.cli_self_test COMMAND ${Python3_EXECUTABLE} tests/differential/cli/cli.py --self-test)
script_test(differential.cli_sample COMMAND ${Python3_EXECUTABLE} tests/differential/cli/cli.py --everyday TIMEOUT 1500)
script_test(differential.cli COMMAND ${Python3_EXECUTABLE} tests/differential/cli/cli.py --slow TIMEOUT 3600)
script_test(differential.authorization COMMAND ${Python3_EXECUTABLE} tests/differential/authorization/run.py TIMEOUT 3600)
script_test(differential.topic_admin COMMAND ${Python3_EXECUTABLE} tests/differential/topic_admin.py)

script_test(differential.dump_log COMMAND ${Python3_EXECUTABLE} tests/differential/dump_log.py TIMEOUT 900)
script_test(differential.offline_tools COMMAND tests/with_clients.sh tests/differential/offline_tools.py TIMEOUT 600)

driver(log_driver histories/log_driver.cc cordwood_storage)
script_test(differential.histories COMMAND ${Python3_EXECUTABLE} tests/differential/histories/histories.py
                                           $<TARGET_FILE:log_driver> TIMEOUT 2400)
