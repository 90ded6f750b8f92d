# Beast is slow to compile, so a change to a neighbouring file should not compile it again.
set_source_files_properties(http/response_parser.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
cordwood_library(security DEPS cordwood_base cordwood_io cordwood_protocol)
cordwood_find_openssl(Crypto SSL)
# cjose verifies and signs JWTs, with Jansson for JSON and OpenSSL for cryptography.
if(CMAKE_POSITION_INDEPENDENT_CODE)
  # Debian compiles both archives for programs. In a shared library, Jansson's cannot be used, and cjose's only with its symbols
  # hidden. The shared cjose would load a second OpenSSL.
  cordwood_link_archives(cordwood_security cjose)
  target_link_libraries(cordwood_security PRIVATE jansson)
  target_link_options(cordwood_security INTERFACE LINKER:--exclude-libs,libcjose.a)
else()
  cordwood_link_archives(cordwood_security cjose jansson)
endif()
target_link_libraries(cordwood_security PUBLIC OpenSSL::SSL OpenSSL::Crypto PRIVATE Boost::json)
