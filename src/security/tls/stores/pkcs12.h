// Reads PKCS#12 key stores and trust stores (RFC 7292) as Java does.
//
// OpenSSL parses the structures. Its PKCS12_parse() is not used, because it returns only one key, has no separate key
// password, cannot decrypt RC2 and does not bound iteration counts.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "security/tls/stores/store_content.h"

namespace cordwood::security {

// Looks at the first bytes only, so it also recognizes a truncated file.
bool looks_like_pkcs12(BytesView bytes);

// A certificate without a key is trusted only if it has the attribute that keytool gives to trusted certificates.
Result<StoreContent> read_pkcs12(BytesView bytes, const StorePasswords& passwords);

}  // namespace cordwood::security
