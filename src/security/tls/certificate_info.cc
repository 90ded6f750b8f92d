#include "security/tls/certificate_info.h"

#include <arpa/inet.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <ctime>

#include "base/text/log_escape.h"
#include "security/tls/openssl_objects.h"
#include "security/tls/principal/distinguished_name.h"

namespace cordwood::security {
namespace {

constexpr std::int64_t kExpiryNoticeMs = std::int64_t{30} * 24 * 3600 * 1000;

TimestampMs certificate_time(const ASN1_TIME* time) {
  std::tm parts{};
  return {ASN1_TIME_to_tm(time, &parts) == 1 ? std::int64_t{timegm(&parts)} * 1000 : 0};
}

std::string certificate_time_text(TimestampMs time) {
  return fmt::format("{:%Y-%m-%d %H:%M:%S} UTC", fmt::gmtime(static_cast<std::time_t>(time.value / 1000)));
}

std::optional<std::string> alternative_name_text(const GENERAL_NAME& name) {
  switch (name.type) {
    case GEN_DNS:
      return fmt::format("DNS:{}", as_text(asn1_bytes(name.d.dNSName)));
    case GEN_EMAIL:
      return fmt::format("email:{}", as_text(asn1_bytes(name.d.rfc822Name)));
    case GEN_URI:
      return fmt::format("URI:{}", as_text(asn1_bytes(name.d.uniformResourceIdentifier)));
    case GEN_DIRNAME:
      return "dirName:" + distinguished_name(*name.d.directoryName);
    case GEN_IPADD: {
      const BytesView address = asn1_bytes(name.d.iPAddress);
      if (address.size() != sizeof(in_addr) && address.size() != sizeof(in6_addr)) return std::nullopt;
      std::array<char, INET6_ADDRSTRLEN> text{};
      inet_ntop(address.size() == sizeof(in_addr) ? AF_INET : AF_INET6, address.data(), text.data(), text.size());
      return fmt::format("IP:{}", text.data());
    }
    default:
      return std::nullopt;
  }
}

}  // namespace

CertificateInfo CertificateInfo::of(const X509& certificate) {
  CertificateInfo info{.subject = distinguished_name(*X509_get_subject_name(&certificate)),
                       .alternative_names = {},
                       .not_before = certificate_time(X509_get0_notBefore(&certificate)),
                       .not_after = certificate_time(X509_get0_notAfter(&certificate)),
                       .sha256 = ByteVector(SHA256_DIGEST_LENGTH)};
  X509_digest(&certificate, EVP_sha256(), openssl_output(info.sha256), nullptr);
  const OpenSslObject<GENERAL_NAMES, GENERAL_NAMES_free> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int index = 0; index < sk_GENERAL_NAME_num(names.get()); ++index) {
    if (auto text = alternative_name_text(*sk_GENERAL_NAME_value(names.get(), index))) {
      info.alternative_names.push_back(*std::move(text));
    }
  }
  return info;
}

std::optional<std::string> CertificateInfo::validity_warning(TimestampMs now) const {
  const auto sentence = [&](std::string_view verb, TimestampMs time) {
    return fmt::format("the certificate {} {} {}", escape_for_log(subject), verb, certificate_time_text(time));
  };
  if (now > not_after) return sentence("expired on", not_after);
  if (now < not_before) return sentence("is not valid before", not_before);
  const std::int64_t notice_ms = std::min(kExpiryNoticeMs, (not_after.value - not_before.value) / 4);
  if (not_after.value - now.value < notice_ms) return sentence("expires on", not_after);
  return std::nullopt;
}

}  // namespace cordwood::security
