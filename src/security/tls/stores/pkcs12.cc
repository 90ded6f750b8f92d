#include "security/tls/stores/pkcs12.h"

#include <openssl/pkcs12.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/text/strings.h"
#include "security/tls/stores/password_encryption.h"

namespace cordwood::security {
namespace {

// Oracle's attribute "trusted key usage".
constexpr const char* kJavaTrustOid = "2.16.840.1.113894.746875.1.1";

using SafeBagStack = STACK_OF(PKCS12_SAFEBAG);
using SafeStack = STACK_OF(PKCS7);

void free_safe_bags(SafeBagStack* bags) {
  sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
}
void free_safes(SafeStack* safes) {
  sk_PKCS7_pop_free(safes, PKCS7_free);
}
SafeBagStack* parse_safe_bags(std::nullptr_t, const unsigned char** input, long size) {
  return reinterpret_cast<SafeBagStack*>(ASN1_item_d2i(nullptr, input, size, ASN1_ITEM_rptr(PKCS12_SAFEBAGS)));
}

using SafeBags = OpenSslObject<SafeBagStack, free_safe_bags>;

Error corrupt_pkcs12() {
  return {Errc::corrupt, "the PKCS12 file is truncated or corrupt"};
}

Error wrong_pkcs12_password() {
  return {Errc::invalid, "the store password is wrong, or the file is corrupt"};
}

// The value that ties a key to its certificate. Empty if the bag has none.
std::string local_key_id(const PKCS12_SAFEBAG* bag) {
  const ASN1_TYPE* const id = PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID);
  if (id == nullptr || id->type != V_ASN1_OCTET_STRING) return {};
  return std::string(as_text(asn1_bytes(id->value.octet_string)));
}

std::string alias_of(PKCS12_SAFEBAG* bag) {
  char* const name = PKCS12_get_friendlyname(bag);
  std::string alias = to_ascii_lower(name != nullptr ? name : "");
  OPENSSL_free(name);
  return alias;
}

bool has_java_trust(const PKCS12_SAFEBAG* bag) {
  const OpenSslObject<ASN1_OBJECT, ASN1_OBJECT_free> attribute(OBJ_txt2obj(kJavaTrustOid, 1));
  return X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), attribute.get(), -1) >= 0;
}

class Pkcs12Reader {
 public:
  explicit Pkcs12Reader(const StorePasswords& passwords)
      : passwords_(passwords), password_(passwords.store ? passwords.store->c_str() : "") {}

  Result<StoreContent> read(BytesView bytes) {
    const auto file = parse_der<d2i_PKCS12, PKCS12_free>(bytes);
    if (!file) return corrupt_pkcs12();
    const OpenSslObject<SafeStack, free_safes> safes(PKCS12_unpack_authsafes(file.get()));
    if (!safes) return corrupt_pkcs12();
    if (passwords_.store && PKCS12_mac_present(file.get()) == 1) TRY(verify_mac(*file));
    for (int index = 0; index < sk_PKCS7_num(safes.get()); ++index) {
      TRY(read_safe(*sk_PKCS7_value(safes.get(), index)));
    }
    if (passwords_.key) {
      for (StoredKey& key : keys_) content_.keys.push_back(TRY(entry_of(key)));
    } else {
      collect_trusted();
    }
    return std::move(content_);
  }

 private:
  struct StoredKey {
    std::string id;
    std::string alias;
    PrivateKey key;  // null in a trust store
  };
  struct StoredCertificate {
    std::string id;
    bool is_trusted = false;
    Certificate certificate;
  };

  Result<void> verify_mac(PKCS12& file) {
    const X509_ALGOR* digest = nullptr;
    const ASN1_INTEGER* iterations = nullptr;
    PKCS12_get0_mac(nullptr, &digest, nullptr, &iterations, &file);
    if (digest == nullptr || EVP_get_digestbyobj(digest->algorithm) == nullptr) {
      return Error{Errc::unsupported, "its integrity algorithm is not supported; export the file again with SHA-256"};
    }
    TRY(budget_.spend(iterations));
    if (PKCS12_verify_mac(&file, password_, -1) == 1) return {};
    // Tools disagree on how to encode an empty password.
    if (!passwords_.store->empty() || PKCS12_verify_mac(&file, nullptr, 0) != 1) return wrong_pkcs12_password();
    password_ = nullptr;
    return {};
  }

  Result<SafeBags> decrypt_safe(const PKCS7& safe) {
    const PKCS7_ENC_CONTENT* const content = safe.d.encrypted != nullptr ? safe.d.encrypted->enc_data : nullptr;
    if (content == nullptr || content->enc_data == nullptr) return corrupt_pkcs12();
    const auto plain = decrypt_with_password(*content->algorithm, asn1_bytes(content->enc_data), password_, budget_);
    if (!plain) return plain.error().code == Errc::invalid ? wrong_pkcs12_password() : plain.error();
    SafeBags bags = parse_der<parse_safe_bags, free_safe_bags>(*plain);
    if (!bags) return wrong_pkcs12_password();
    return bags;
  }

  Result<void> read_safe(PKCS7& safe) {
    SafeBags bags;
    if (OBJ_obj2nid(safe.type) == NID_pkcs7_encrypted) {
      Result<SafeBags> decrypted = decrypt_safe(safe);
      if (!decrypted && !passwords_.store) {
        content_.omission = "its certificates are encrypted, and ssl.truststore.password is not set";
        return {};
      }
      bags = TRY(std::move(decrypted));
    } else if (OBJ_obj2nid(safe.type) == NID_pkcs7_data && safe.d.data != nullptr) {
      bags.reset(PKCS12_unpack_p7data(&safe));
    }
    if (!bags) return corrupt_pkcs12();
    for (int index = 0; index < sk_PKCS12_SAFEBAG_num(bags.get()); ++index) {
      TRY(read_bag(sk_PKCS12_SAFEBAG_value(bags.get(), index)));
    }
    return {};
  }

  Result<void> read_bag(PKCS12_SAFEBAG* bag) {
    const int type = PKCS12_SAFEBAG_get_nid(bag);
    if (type == NID_certBag && PKCS12_SAFEBAG_get_bag_nid(bag) == NID_x509Certificate) {
      Certificate certificate(PKCS12_SAFEBAG_get1_cert(bag), X509_free);
      if (!certificate) return corrupt_pkcs12();
      certificates_.push_back({local_key_id(bag), has_java_trust(bag), std::move(certificate)});
    } else if (type == NID_keyBag || type == NID_pkcs8ShroudedKeyBag) {
      if (keys_.size() == kMaxStoreKeys) return too_many_keys();
      PrivateKey key;
      if (passwords_.key) key = TRY(open_key(bag));
      keys_.push_back({local_key_id(bag), alias_of(bag), std::move(key)});
    }
    return {};
  }

  Result<PrivateKey> open_key(const PKCS12_SAFEBAG* bag) {
    if (const X509_SIG* const encrypted = PKCS12_SAFEBAG_get0_pkcs8(bag)) {
      return decrypt_private_key(*encrypted, passwords_.key == passwords_.store ? password_ : passwords_.key->c_str(),
                                 budget_);
    }
    PrivateKey key(EVP_PKCS82PKEY(PKCS12_SAFEBAG_get0_p8inf(bag)), EVP_PKEY_free);
    if (!key) return corrupt_pkcs12();
    return key;
  }

  Result<KeyEntry> entry_of(StoredKey& key) const {
    // The certificate with the key's id comes first, because an older one for the same key may be there too.
    std::vector<Certificate> candidates;
    for (const bool has_same_id : {true, false}) {
      for (const StoredCertificate& stored : certificates_) {
        if ((stored.id == key.id) == has_same_id) candidates.push_back(stored.certificate);
      }
    }
    KeyEntry entry = TRY(assemble_key_entry(std::move(key.key), candidates));
    entry.alias = std::move(key.alias);
    return entry;
  }

  void collect_trusted() {
    for (const StoredCertificate& stored : certificates_) {
      const bool has_key = !stored.id.empty() && std::ranges::count(keys_, stored.id, &StoredKey::id) > 0;
      if (stored.is_trusted || has_key) content_.trusted.push_back(stored.certificate);
    }
    if (content_.trusted.empty() && !certificates_.empty()) {
      content_.omission =
          "its certificates lack Java's trust attribute; import them with keytool, or use ssl.truststore.type=PEM";
    }
  }

  const StorePasswords& passwords_;
  const char* password_;  // the store password in the form that the file uses
  IterationBudget budget_;
  std::vector<StoredKey> keys_;
  std::vector<StoredCertificate> certificates_;
  StoreContent content_;
};

}  // namespace

bool looks_like_pkcs12(BytesView bytes) {
  // A SEQUENCE that starts with the INTEGER 3, the version.
  ByteReader in(bytes);
  if (in.u8() != 0x30) return false;
  if (const std::uint8_t length = in.u8(); length > 0x80) in.skip(length - 0x80);
  return as_text(in.bytes(3)) == "\x02\x01\x03";
}

Result<StoreContent> read_pkcs12(BytesView bytes, const StorePasswords& passwords) {
  return Pkcs12Reader(passwords).read(bytes);
}

}  // namespace cordwood::security
