include(${PROJECT_SOURCE_DIR}/cmake/schema.cmake)

# Disk records of our own: declared beside their owner, compiled like the wire messages; a library of their own, because
# those who print records need them without a broker.
add_library(cordwood_broker_records STATIC)
target_link_libraries(cordwood_broker_records PUBLIC cordwood_settings cordwood_base cordwood_protocol)
cordwood_schema(broker_records PREFIX broker/metadata NAMESPACE cordwood::broker::metadata NAME metadata_record UNITS 1
                SCHEMAS ${CMAKE_CURRENT_SOURCE_DIR}/metadata/metadata_records.schema)
cordwood_schema(broker_records PREFIX broker/groups NAMESPACE cordwood::broker::groups NAME group_record UNITS 1
                SCHEMAS ${CMAKE_CURRENT_SOURCE_DIR}/groups/group_records.schema
                        ${CMAKE_CURRENT_SOURCE_DIR}/groups/consumer_group_records.schema
                        ${CMAKE_CURRENT_SOURCE_DIR}/groups/share_group_records.schema
                        ${CMAKE_CURRENT_SOURCE_DIR}/groups/streams_group_records.schema
                HOT group_records)
cordwood_schema(broker_records PREFIX broker/share_state NAMESPACE cordwood::broker::share_state NAME share_state_record
                UNITS 1 SCHEMAS ${CMAKE_CURRENT_SOURCE_DIR}/share_state/share_state_records.schema)
cordwood_schema(broker_records PREFIX broker/transactions NAMESPACE cordwood::broker::transactions NAME transaction_record
                UNITS 1 SCHEMAS ${CMAKE_CURRENT_SOURCE_DIR}/transactions/transaction_records.schema)

cordwood_library(broker DEPS cordwood_base cordwood_record cordwood_protocol cordwood_storage cordwood_broker_records
                 cordwood_security cordwood_remote_log Boost::json
                 TEST_DEPS cordwood_broker_records_metadata_record_testing cordwood_broker_records_group_record_testing)

# The descriptions that DescribeConfigs returns.
set(documentation ${PROJECT_BINARY_DIR}/generated/broker/configs/key_documentation_table.cc)
file(GLOB key_tables CONFIGURE_DEPENDS configs/*_table.inc)
add_custom_command(
  OUTPUT ${documentation}
  COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/tools/key_documentation.py ${documentation}
  DEPENDS ${key_tables} ${CMAKE_CURRENT_SOURCE_DIR}/configs/descriptions.toml
          ${PROJECT_SOURCE_DIR}/tools/key_documentation.py ${PROJECT_SOURCE_DIR}/tools/configuration_page.py
  COMMENT "Compiling the descriptions of settings"
  VERBATIM)
target_sources(cordwood_broker PRIVATE ${documentation})
set_source_files_properties(${documentation} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
