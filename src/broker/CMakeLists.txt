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
                 cordwood_security Boost::json
                 TEST_DEPS cordwood_broker_records_metadata_record_testing cordwood_broker_records_group_record_testing)
