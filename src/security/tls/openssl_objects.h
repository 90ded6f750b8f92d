// Ownership of OpenSSL's objects, and conversions between its byte types and ours.
#pragma once

#include <openssl/asn1.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include <cstddef>
#include <memory>
#include <string>

#include "base/bytes.h"

namespace cordwood::security {

template <auto Free>
struct OpenSslDeleter {
  template <class T>
  void operator()(T* object) const {
    Free(object);
  }
};

template <class T, auto Free>
using OpenSslObject = std::unique_ptr<T, OpenSslDeleter<Free>>;

// Neither is changed after it has been read, so threads may share them.
using Certificate = std::shared_ptr<X509>;
using PrivateKey = std::shared_ptr<EVP_PKEY>;

inline const unsigned char* openssl_input(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

inline unsigned char* openssl_output(MutableBytesView bytes) {
  return reinterpret_cast<unsigned char*>(bytes.data());
}

inline BytesView asn1_bytes(const ASN1_STRING* string) {
  return std::as_bytes(std::span(ASN1_STRING_get0_data(string), static_cast<std::size_t>(ASN1_STRING_length(string))));
}

// Calls one of OpenSSL's d2i functions. The result is null if `der` does not start with such an object.
template <auto Parse, auto Free>
auto parse_der(BytesView der) {
  const unsigned char* input = openssl_input(der);
  auto* const object = der.empty() ? nullptr : Parse(nullptr, &input, static_cast<long>(der.size()));
  return OpenSslObject<std::remove_pointer_t<decltype(object)>, Free>(object);
}

// Returns the dotted numbers of an object identifier.
inline std::string oid_text(const ASN1_OBJECT* object) {
  const int size = OBJ_obj2txt(nullptr, 0, object, 1);
  std::string text(size > 0 ? static_cast<std::size_t>(size) : 0, '\0');
  OBJ_obj2txt(text.data(), static_cast<int>(text.size()) + 1, object, 1);
  return text;
}

// Returns the reason of the oldest error in this thread's queue, and clears the queue.
inline std::string take_openssl_error() {
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown error";
}

// Clears this thread's error queue at the end of a scope. SSL_get_error() would blame a leftover error on the next
// connection that the thread serves.
class OpenSslErrorScope {
 public:
  OpenSslErrorScope() = default;
  OpenSslErrorScope(const OpenSslErrorScope&) = delete;
  OpenSslErrorScope& operator=(const OpenSslErrorScope&) = delete;
  ~OpenSslErrorScope() { ERR_clear_error(); }
};

}  // namespace cordwood::security
