// A description of a certificate for checks and messages. Thread safety: a value.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"

struct x509_st;

namespace cordwood::security {

struct CertificateInfo {
  std::string subject;                         // as in a principal; escape it before it is logged
  std::vector<std::string> alternative_names;  // such as "DNS:localhost" and "IP:127.0.0.1"
  TimestampMs not_before;
  TimestampMs not_after;
  ByteVector sha256;

  static CertificateInfo of(const x509_st& certificate);
  bool operator==(const CertificateInfo&) const = default;

  bool is_valid_at(TimestampMs now) const { return not_before <= now && now <= not_after; }

  // Returns a sentence such as "the certificate CN=a expired on 2026-01-31 12:00:00 UTC" if the certificate is not
  // valid at `now` or expires soon. Soon is within 30 days, or within the last quarter of a lifetime below 120 days.
  std::optional<std::string> validity_warning(TimestampMs now) const;
};

}  // namespace cordwood::security
