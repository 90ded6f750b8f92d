# The remote tier of a log (KIP-405), without a broker: object stores, the layouts of segments in them, the catalog of
# segments, and reading.
cordwood_library(remote_log DEPS cordwood_base cordwood_io cordwood_record cordwood_protocol cordwood_security
                 cordwood_storage Boost::json)

include(${PROJECT_SOURCE_DIR}/cmake/schema.cmake)
cordwood_schema(remote_log PREFIX remote_log/catalog NAMESPACE cordwood::remote_log::records NAME remote_log_record UNITS 1
                SCHEMAS ${CMAKE_CURRENT_SOURCE_DIR}/catalog/remote_log_metadata_records.schema)
