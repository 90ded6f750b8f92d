cordwood_library(security DEPS cordwood_base cordwood_io cordwood_protocol)
# The archives, as in base/CMakeLists.txt.
set(OPENSSL_USE_STATIC_LIBS TRUE)
find_package(OpenSSL 3.0 REQUIRED COMPONENTS Crypto SSL)
target_link_libraries(cordwood_security PUBLIC OpenSSL::SSL OpenSSL::Crypto PRIVATE Boost::json)
