cordwood_library(security DEPS cordwood_base cordwood_io cordwood_protocol)
# The archives, as in base/CMakeLists.txt.
set(OPENSSL_USE_STATIC_LIBS TRUE)
find_package(OpenSSL 3.0 REQUIRED COMPONENTS Crypto SSL)
# cjose verifies and signs JWTs, with Jansson for JSON and OpenSSL for cryptography. An archive must precede those that it uses.
set(jansson_file libjansson.a)
if(CMAKE_POSITION_INDEPENDENT_CODE)
  # Debian compiles both archives for programs. In a shared library, Jansson's cannot be used, and cjose's only with its symbols
  # hidden. The shared cjose would load a second OpenSSL.
  set(jansson_file libjansson.so)
  target_link_options(cordwood_security INTERFACE LINKER:--exclude-libs,libcjose.a)
endif()
foreach(file libcjose.a ${jansson_file})
  string(MAKE_C_IDENTIFIER CORDWOOD_${file} path)
  find_library(${path} NAMES ${file} REQUIRED)
  mark_as_advanced(${path})
  target_link_libraries(cordwood_security PRIVATE $<BUILD_INTERFACE:${${path}}> $<INSTALL_INTERFACE:-l:${file}>)
endforeach()
target_link_libraries(cordwood_security PUBLIC OpenSSL::SSL OpenSSL::Crypto PRIVATE Boost::json)
# Beast is slow to compile, so a change to a neighbouring file should not compile it again.
set_source_files_properties(http/http_reply.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
