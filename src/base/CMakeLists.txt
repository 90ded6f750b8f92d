cordwood_library(base DEPS fmt::fmt Threads::Threads z)
include(${PROJECT_SOURCE_DIR}/cmake/build_info.cmake)
cordwood_find_openssl(Crypto)
# Newer builds of OpenSSL use zlib and Zstandard.
target_link_libraries(cordwood_base PRIVATE OpenSSL::Crypto z zstd $<BUILD_INTERFACE:Boost::headers>)
cordwood_link_re2(cordwood_base)

if(CORDWOOD_TESTS)
  add_library(cordwood_source_path STATIC source_path_testing.cc)
  target_link_libraries(cordwood_source_path PRIVATE cordwood_settings)
  set_source_files_properties(source_path_testing.cc PROPERTIES
                              COMPILE_DEFINITIONS "CORDWOOD_SOURCE_DIR=\"${PROJECT_SOURCE_DIR}\"")
endif()
