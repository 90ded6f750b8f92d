// Initializes OpenSSL so that the host's openssl.cnf has no effect.
//
// The library is linked statically and runs on many distributions. Their configuration files name providers, engines
// and crypto policies that belong to their own build of OpenSSL. Thread safety: safe for all threads.
#pragma once

#include <openssl/crypto.h>

namespace cordwood {

// Call it before any function of OpenSSL that hashes, encrypts, parses a key or returns random bytes, because the
// first such call in a process would load the file. It costs almost nothing after the first time. In a program that
// embeds Cordwood and has already used OpenSSL, that program's choice stands.
inline void initialize_openssl() {
  // OpenSSL's exit handler would free its tables while other threads may still use them.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, nullptr);
}

}  // namespace cordwood
