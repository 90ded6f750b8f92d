// Reads Java's JKS key stores and trust stores.
//
// Numbers are big-endian. A name has a 16-bit length and a block has a 32-bit length. A password is hashed as UTF-16BE.
//
//   header           FEEDFEED, version (1 or 2), number of entries
//   entry            tag, alias (name), creation time (64 bits), and one of the next two rows
//   tag 1, key       protected key (block), number of certificates, the certificates
//   tag 2, trusted   one certificate
//   certificate      "X.509" (name; only in version 2), DER (block)
//   trailer          SHA-1 of the store password, the text "Mighty Aphrodite", and all bytes before the trailer
//
// A protected key is a PKCS#8 EncryptedPrivateKeyInfo with the algorithm 1.3.6.1.4.1.42.2.17.1.1. Its data is a 20-byte
// salt, the key XORed with a stream, and the SHA-1 of the key password and the plain key. Each 20 bytes of the stream
// are the SHA-1 of the key password and the previous 20 bytes, starting with the salt.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "security/tls/stores/store_content.h"

namespace cordwood::security {

bool looks_like_jks(BytesView bytes);

Result<StoreContent> read_jks(BytesView bytes, const StorePasswords& passwords);

}  // namespace cordwood::security
