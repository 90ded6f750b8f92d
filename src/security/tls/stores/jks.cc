#include "security/tls/stores/jks.h"

#include <fmt/format.h>
#include <openssl/pkcs12.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <utility>

#include "base/check.h"
#include "base/text/utf8.h"
#include "security/tls/stores/password_encryption.h"

namespace cordwood::security {
namespace {

constexpr std::uint32_t kJksMagic = 0xFEEDFEED;
constexpr std::int32_t kJksKeyTag = 1;
constexpr std::int32_t kJksCertificateTag = 2;
constexpr std::string_view kJksDigestSalt = "Mighty Aphrodite";
constexpr std::string_view kJksKeyProtectorOid = "1.3.6.1.4.1.42.2.17.1.1";
constexpr std::size_t kSha1Size = 20;

using Sha1Digest = std::array<std::byte, kSha1Size>;

Sha1Digest sha1_of(std::initializer_list<BytesView> parts) {
  const OpenSslObject<EVP_MD_CTX, EVP_MD_CTX_free> context(EVP_MD_CTX_new());
  bool ok = context && EVP_DigestInit_ex(context.get(), EVP_sha1(), nullptr) == 1;
  for (const BytesView part : parts) ok = ok && EVP_DigestUpdate(context.get(), part.data(), part.size()) == 1;
  Sha1Digest digest{};
  CHECK(ok && EVP_DigestFinal_ex(context.get(), openssl_output(digest), nullptr) == 1, "OpenSSL has no SHA-1");
  return digest;
}

bool is_same_digest(const Sha1Digest& computed, BytesView stored) {
  return stored.size() == kSha1Size && CRYPTO_memcmp(computed.data(), stored.data(), kSha1Size) == 0;
}

// JKS hashes a password as Java's characters: UTF-16, big-endian.
ByteVector jks_password_bytes(std::string_view password) {
  ByteWriter out;
  while (!password.empty()) {
    Utf8Character character = first_utf8_character(password);
    if (character.size == 0) character = {static_cast<unsigned char>(password.front()), 1};
    if (character.code_point > 0xFFFF) {
      out.u16(static_cast<std::uint16_t>(0xD800 + ((character.code_point - 0x10000) >> 10)));
      out.u16(static_cast<std::uint16_t>(0xDC00 + (character.code_point & 0x3FF)));
    } else {
      out.u16(static_cast<std::uint16_t>(character.code_point));
    }
    password.remove_prefix(character.size);
  }
  return out.take();
}

Error corrupt_jks() {
  return {Errc::corrupt, "the JKS file is truncated or corrupt"};
}

struct JksEntry {
  std::string_view alias;
  std::optional<BytesView> protected_key;
  std::vector<BytesView> certificates;
};

// Leaves `in` at the digest.
Result<std::vector<JksEntry>> split_jks(ByteReader& in) {
  const bool has_magic = in.u32() == kJksMagic;
  const std::int32_t version = in.i32();
  const std::int32_t count = in.i32();
  if (!has_magic || (version != 1 && version != 2) || count < 0) return corrupt_jks();
  std::vector<JksEntry> entries;
  for (std::int32_t index = 0; index < count && in.ok(); ++index) {
    JksEntry& entry = entries.emplace_back();
    const std::int32_t tag = in.i32();
    entry.alias = as_text(in.bytes(in.u16()));
    in.skip(sizeof(std::int64_t));  // the creation time
    std::int32_t certificates = 1;
    if (tag == kJksKeyTag) {
      entry.protected_key = in.bytes(in.i32());
      certificates = in.i32();
    } else if (tag != kJksCertificateTag) {
      return corrupt_jks();
    }
    for (; certificates > 0 && in.ok(); --certificates) {
      if (version == 2) in.skip(in.u16());  // the type, "X.509"
      entry.certificates.push_back(in.bytes(in.i32()));
    }
  }
  if (in.remaining() < kSha1Size) return corrupt_jks();
  return entries;
}

Result<PrivateKey> recover_jks_key(BytesView protected_key, std::string_view password) {
  const auto wrapper = parse_der<d2i_X509_SIG, X509_SIG_free>(protected_key);
  if (!wrapper) return corrupt_jks();
  const X509_ALGOR* algorithm = nullptr;
  const ASN1_OCTET_STRING* content = nullptr;
  X509_SIG_get0(wrapper.get(), &algorithm, &content);
  const BytesView data = asn1_bytes(content);
  if (oid_text(algorithm->algorithm) != kJksKeyProtectorOid || data.size() <= 2 * kSha1Size) return corrupt_jks();

  const ByteVector secret = jks_password_bytes(password);
  ByteVector plain = to_vector(data.subspan(kSha1Size, data.size() - 2 * kSha1Size));
  Sha1Digest stream{};
  std::ranges::copy(data.first(kSha1Size), stream.begin());
  for (std::size_t index = 0; index < plain.size(); ++index) {
    if (index % kSha1Size == 0) stream = sha1_of({secret, stream});
    plain[index] ^= stream.at(index % kSha1Size);
  }
  if (!is_same_digest(sha1_of({secret, plain}), data.last(kSha1Size))) return wrong_key_password();
  Result<PrivateKey> key = parse_private_key(plain);
  OPENSSL_cleanse(plain.data(), plain.size());
  return key;
}

Result<KeyEntry> open_jks_key_entry(const JksEntry& stored, std::string_view password) {
  if (stored.certificates.size() > kMaxChainLength) {
    return Error{Errc::limit, fmt::format("a certificate chain has more than {} certificates", kMaxChainLength)};
  }
  KeyEntry entry{std::string(stored.alias), TRY(recover_jks_key(*stored.protected_key, password)), {}};
  for (const BytesView der : stored.certificates) entry.chain.push_back(TRY(parse_certificate(der)));
  if (X509_check_private_key(entry.chain.front().get(), entry.key.get()) != 1) {
    return Error{Errc::invalid, "the private key does not match its certificate"};
  }
  return entry;
}

}  // namespace

bool looks_like_jks(BytesView bytes) {
  return ByteReader(bytes).u32() == kJksMagic;
}

Result<StoreContent> read_jks(BytesView bytes, const StorePasswords& passwords) {
  ByteReader in(bytes);
  const std::vector<JksEntry> entries = TRY(split_jks(in));
  if (passwords.store) {
    const ByteVector secret = jks_password_bytes(*passwords.store);
    const Sha1Digest digest = sha1_of({secret, as_bytes(kJksDigestSalt), bytes.first(in.position())});
    if (!is_same_digest(digest, in.bytes(kSha1Size))) {
      return Error{Errc::invalid, "the store password is wrong, or the file is corrupt"};
    }
  }
  StoreContent content;
  for (const JksEntry& entry : entries) {
    if (entry.certificates.empty()) continue;
    if (!passwords.key) {
      content.trusted.push_back(TRY(parse_certificate(entry.certificates.front())));
    } else if (entry.protected_key) {
      if (content.keys.size() == kMaxStoreKeys) return too_many_keys();
      content.keys.push_back(TRY(open_jks_key_entry(entry, *passwords.key)));
    }
  }
  return content;
}

}  // namespace cordwood::security
