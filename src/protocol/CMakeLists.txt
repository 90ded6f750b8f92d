include(${PROJECT_SOURCE_DIR}/cmake/schema.cmake)

cordwood_library(protocol DEPS cordwood_base TEST_DEPS cordwood_protocol_message_testing)

file(GLOB schemas CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/schemas/*.schema)
cordwood_schema(protocol PREFIX protocol/messages NAMESPACE cordwood::protocol NAME message UNITS 2 SCHEMAS ${schemas}
                HOT produce fetch offset_commit txn_offset_commit end_txn share_fetch share_acknowledge)
cordwood_schema(protocol PREFIX protocol/consumer NAMESPACE cordwood::protocol::consumer NAME consumer_message UNITS 1
                SCHEMAS ${CMAKE_CURRENT_SOURCE_DIR}/consumer/consumer_protocol.schema)

if(CORDWOOD_TESTS)
  add_test(NAME protocol.schema_language COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/schema_language_test.py)
  set_tests_properties(protocol.schema_language PROPERTIES TIMEOUT 60)
endif()
