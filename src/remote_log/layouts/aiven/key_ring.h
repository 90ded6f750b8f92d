// The RSA key pairs that protect the data keys of segments.
//
// A data key is wrapped with OAEP, using SHA3-512 for both the digest and MGF1. Thread safety: safe for all threads.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "io/file_system.h"
#include "remote_log/layouts/aiven/aiven_layout.h"
#include "remote_log/layouts/aiven/chunk_codec.h"
#include "remote_log/layouts/aiven/manifest.h"

struct evp_pkey_st;

namespace cordwood::remote_log::aiven {

class KeyRing {
 public:
  // It has no keys.
  KeyRing() = default;
  // Errors: invalid if a file is unreadable, holds no RSA key that is large enough, or does not match its partner.
  static Result<KeyRing> load(const EncryptionSettings& settings, io::FileSystem& fs);

  // Uses the active pair.
  Result<WrappedKey> wrap(const DataKey& key) const;
  // Errors: invalid if the ring lacks the pair, or if the pair cannot decrypt the key.
  Result<DataKey> unwrap(const WrappedKey& wrapped) const;

 private:
  std::string active_id_;
  std::map<std::string, std::shared_ptr<evp_pkey_st>> pairs_;  // by id
};

}  // namespace cordwood::remote_log::aiven
