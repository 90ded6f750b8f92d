cordwood_library(security DEPS cordwood_base cordwood_io cordwood_protocol)
# The archives, as in base/CMakeLists.txt.
set(OPENSSL_USE_STATIC_LIBS TRUE)
find_package(OpenSSL 3.0 REQUIRED COMPONENTS Crypto SSL)
# cjose verifies and signs JWTs, with Jansson for JSON and OpenSSL for cryptography. An archive must precede those that it uses.
foreach(name cjose jansson)
  find_library(CORDWOOD_ARCHIVE_${name} NAMES lib${name}.a REQUIRED)
  mark_as_advanced(CORDWOOD_ARCHIVE_${name})
  target_link_libraries(cordwood_security PRIVATE $<BUILD_INTERFACE:${CORDWOOD_ARCHIVE_${name}}> $<INSTALL_INTERFACE:-l:lib${name}.a>)
endforeach()
target_link_libraries(cordwood_security PUBLIC OpenSSL::SSL OpenSSL::Crypto PRIVATE Boost::json)
# Beast is slow to compile, so a change to a neighbouring file should not compile it again.
set_source_files_properties(http/http_reply.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
