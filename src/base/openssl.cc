#include "base/openssl.h"

#include <openssl/crypto.h>

namespace cordwood {

void initialize_openssl() {
  // OpenSSL's exit handler would free its tables while other threads may still use them.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, nullptr);
}

}  // namespace cordwood
