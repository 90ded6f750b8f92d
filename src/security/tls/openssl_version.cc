#include "security/tls/openssl_version.h"

#include <openssl/crypto.h>

namespace cordwood::security {

std::string_view openssl_version() {
  return OpenSSL_version(OPENSSL_FULL_VERSION_STRING);
}

}  // namespace cordwood::security
