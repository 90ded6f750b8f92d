// The version of the OpenSSL library in this program.
#pragma once

#include <string_view>

namespace cordwood::security {

// "3.0.17". The program links OpenSSL statically, so this may differ from the system's version.
std::string_view openssl_version();

}  // namespace cordwood::security
