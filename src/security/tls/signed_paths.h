// Finds the paths from a peer's certificate to a trust anchor by their signatures, as Java does.
//
// OpenSSL picks an issuer by its name and key identifier, and does not try another one. It therefore misses the second
// of two CAs with one name, and takes a certificate with its CA's subject for a self-signed one.
// Thread safety: pure functions.
#pragma once

#include <span>
#include <vector>

#include "security/tls/openssl_objects.h"

namespace cordwood::security {

// Returns the paths from the certificate of `check`, through the others that the peer sent, to one of `anchors`. Only
// names and signatures have been checked, and the work is bounded.
//
// Each path ends with its anchor. The certificates are copies whose key identifiers lead OpenSSL along exactly that
// path. Their own signatures may therefore no longer verify.
std::vector<std::vector<Certificate>> find_signed_paths(X509_STORE_CTX& check, std::span<const Certificate> anchors);

}  // namespace cordwood::security
