cordwood_library(base DEPS fmt::fmt Threads::Threads z)
include(${PROJECT_SOURCE_DIR}/cmake/build_info.cmake)
# The archive: the shared library costs every start of every command more than all of its own work.
set(OPENSSL_USE_STATIC_LIBS TRUE)
find_package(OpenSSL 3.0 REQUIRED COMPONENTS Crypto)
target_link_libraries(cordwood_base PRIVATE OpenSSL::Crypto $<BUILD_INTERFACE:Boost::headers>)
# The archive: the shared library would load a second C++ runtime and slow down every start.
find_library(CORDWOOD_RE2_LIBRARY NAMES libre2.a REQUIRED)
target_link_libraries(cordwood_base PRIVATE $<BUILD_INTERFACE:${CORDWOOD_RE2_LIBRARY}> $<INSTALL_INTERFACE:-l:libre2.a>)

if(CORDWOOD_TESTS)
  add_library(cordwood_source_path STATIC source_path_testing.cc)
  target_link_libraries(cordwood_source_path PRIVATE cordwood_settings)
  set_source_files_properties(source_path_testing.cc PROPERTIES
                              COMPILE_DEFINITIONS "CORDWOOD_SOURCE_DIR=\"${PROJECT_SOURCE_DIR}\"")
endif()
