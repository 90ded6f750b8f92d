# Commands that look at data directories without a broker: kafka-dump-log, kafka-storage, verify, repair, find, explain, ...
cordwood_library(offline DEPS cordwood_base cordwood_io cordwood_record cordwood_protocol cordwood_storage cordwood_remote_log
                 cordwood_broker cordwood_client cordwood_command cordwood_decoding cordwood_datadir Boost::json)

find_package(Python3 COMPONENTS Interpreter REQUIRED)

# The fields of every record that can be printed, as tables.
set(broker ${PROJECT_SOURCE_DIR}/src/broker)
set(records ${CMAKE_CURRENT_SOURCE_DIR}/records)
set(consumer_protocol ${PROJECT_SOURCE_DIR}/src/protocol/consumer/consumer_protocol.schema)
set(remote_log_metadata ${PROJECT_SOURCE_DIR}/src/remote_log/catalog/remote_log_metadata_records.schema)
set(descriptions ${PROJECT_BINARY_DIR}/generated/offline/records/message_descriptions.cc)
file(GLOB schemas CONFIGURE_DEPENDS records/*.schema)
add_custom_command(
  OUTPUT ${descriptions}
  COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/schema_descriptions.py --out ${descriptions}
          metadata_messages=${broker}/metadata/metadata_records.schema
          group_messages=${broker}/groups/group_records.schema,${broker}/groups/consumer_group_records.schema,${broker}/groups/share_group_records.schema,${broker}/groups/streams_group_records.schema,${records}/group_coordinator_records.schema
          transaction_log_messages=${broker}/transactions/transaction_records.schema
          share_group_state_messages=${broker}/share_state/share_state_records.schema
          remote_log_metadata_messages=${remote_log_metadata}
          consumer_protocol_messages=${consumer_protocol}
  DEPENDS ${schemas} ${broker}/metadata/metadata_records.schema ${broker}/groups/group_records.schema
          ${broker}/groups/consumer_group_records.schema ${broker}/transactions/transaction_records.schema
          ${broker}/groups/share_group_records.schema ${broker}/groups/streams_group_records.schema
          ${broker}/share_state/share_state_records.schema ${consumer_protocol} ${remote_log_metadata}
          ${PROJECT_SOURCE_DIR}/tools/schema_descriptions.py ${PROJECT_SOURCE_DIR}/tools/schema_language.py
          ${PROJECT_SOURCE_DIR}/tools/schema_compiler.py
  COMMENT "Compiling the descriptions of records"
  VERBATIM)
target_sources(cordwood_offline PRIVATE ${descriptions})
