#include "security/tls/java_limits.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <climits>
#include <cstdint>
#include <initializer_list>
#include <utility>

#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "security/java_options.h"

namespace cordwood::security {
namespace {

constexpr std::string_view kDisabledForTlsKey = "jdk.tls.disabledAlgorithms";
constexpr std::string_view kDisabledForChainsKey = "jdk.certpath.disabledAlgorithms";
constexpr std::string_view kNamedGroupsKey = "-Djdk.tls.namedGroups";
// What OpenSSL accepts from a peer, and what it offers with the usual server keys.
constexpr int kMinAcceptedDhBits = 1024;
constexpr int kOfferedDhBits = 2048;

bool is_any_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::count(words, word) > 0;
}

// Returns OpenSSL's name for one of the groups that Cordwood offers.
std::optional<std::string> openssl_group(std::string_view java_name) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kGroups = {
      {{"x25519", "X25519"}, {"secp256r1", "P-256"}, {"secp384r1", "P-384"}, {"secp521r1", "P-521"}, {"x448", "X448"}}};
  for (const auto& [java, openssl] : kGroups) {
    if (equals_ignoring_case(java, java_name)) return std::string(openssl);
  }
  return std::nullopt;
}

// The names below are in upper case.
bool is_never_used(std::string_view name) {
  const std::initializer_list<std::string_view> starts = {
      "SSLV", "DTLS",     "MD2",     "MD4",    "MD5",   "FFDHE",  "SECT",     "X9.",
      "RIPE", "SHA1WITH", "HMACMD5", "DESEDE", "SECP1", "SECP22", "SECP256K", "BRAINPOOL"};
  return is_any_of(name, {"TLSV1", "TLSV1.1", "SHA1", "SHA-1"}) || name.ends_with("_SHA1") ||
         std::ranges::any_of(starts, [name](std::string_view start) { return name.starts_with(start); });
}

// Returns the words that the cipher suites with this algorithm have in their names.
std::optional<std::string> suite_part_of(std::string name) {
  if (is_any_of(name, {"SHA1", "SHA-1", "HMACSHA1"})) return "SHA";
  if (is_any_of(name, {"HMACSHA256", "HMACSHA384"})) return name.substr(4);
  if (is_any_of(name, {"DH", "DIFFIEHELLMAN"})) return "DHE";
  if (name.ends_with("_*")) name.resize(name.size() - 2);
  if (name.contains('*')) return std::nullopt;
  if (name.starts_with("TLS_") || name.starts_with("SSL_")) return name;
  // These would also rule out certificates and signatures.
  if (is_any_of(name, {"RSA", "ECDSA", "SHA256", "SHA384"})) return std::nullopt;
  std::ranges::replace(name, '-', '_');
  const auto is_suite_word = [](std::string_view word) {
    return is_any_of(word, {"RSA",  "DH",  "DHE",    "ECDH", "ECDHE", "DSS",      "ECDSA",    "ANON",    "KRB5", "PSK",
                            "NULL", "DES", "DES40",  "3DES", "EDE",   "RC2",      "RC4",      "AES",     "40",   "128",
                            "256",  "CBC", "EXPORT", "GCM",  "CCM",   "CHACHA20", "POLY1305", "CAMELLIA"});
  };
  return std::ranges::all_of(split_at(name, '_'), is_suite_word) ? std::optional(name) : std::nullopt;
}

// Applies "NAME KEYSIZE < BITS". Returns false for any other constraint.
bool apply_key_size(const std::vector<std::string_view>& words, JavaTlsLimits& limits) {
  if (words.size() != 4 || words[1] != "KEYSIZE" || !is_any_of(words[2], {"<", "<="})) return false;
  int bits = 0;
  const std::string digits(words[3]);
  const char* const end = digits.data() + digits.size();
  const auto [stop, failure] = std::from_chars(digits.data(), end, bits);
  if (failure != std::errc() || stop != end || bits == INT_MAX) return false;
  if (words[2] == "<=") ++bits;
  MinKeyBits& min = limits.min_key_bits;
  if (words[0] == "RSA") {
    min.rsa = std::max(min.rsa, bits);
  } else if (words[0] == "DSA") {
    min.dsa = std::max(min.dsa, bits);
  } else if (words[0] == "EC") {
    min.ec = std::max(min.ec, bits);
    if (bits > 256) std::erase(limits.groups, "P-256");
    if (bits > 384) std::erase(limits.groups, "P-384");
  } else if (is_any_of(words[0], {"DH", "DIFFIEHELLMAN"})) {
    if (bits > kMinAcceptedDhBits) limits.disabled_suite_parts.emplace_back("DHE");
  } else {
    return false;
  }
  return true;
}

// Applies one entry of the list `key`. Returns false if it cannot.
bool disable_algorithm(std::string_view key, const std::string& entry, JavaTlsLimits& limits) {
  const std::string upper = to_ascii_upper(entry);
  std::vector<std::string_view> words = split_at(upper, ' ');
  std::erase(words, std::string_view());
  const std::string name(words.front());
  if (words.size() > 1) return is_never_used(name) || apply_key_size(words, limits);
  if (name == "DSA") {
    limits.min_key_bits.dsa = INT_MAX;
    limits.disabled_suite_parts.emplace_back("DSS");
    return true;
  }
  if (key == kDisabledForChainsKey) return is_never_used(name);
  if (name == "TLSV1.2") {
    limits.allows_tls12 = false;
  } else if (name == "TLSV1.3") {
    limits.allows_tls13 = false;
  } else if (const std::optional<std::string> group = openssl_group(name)) {
    std::erase(limits.groups, *group);
  } else if (std::optional<std::string> part = suite_part_of(name)) {
    limits.disabled_suite_parts.push_back(*std::move(part));
  } else {
    return is_never_used(name);
  }
  return true;
}

Result<void> read_disabled_algorithms(const Settings& properties, std::string_view key, JavaTlsLimits& limits) {
  constexpr std::string_view kInclude = "include ";
  for (const std::string& listed : properties.list(key)) {
    const std::vector<std::string> entries = listed.starts_with(kInclude)
                                                 ? properties.list(java_trimmed(listed.substr(kInclude.size())))
                                                 : std::vector<std::string>{listed};
    for (const std::string& entry : entries) {
      if (disable_algorithm(key, entry, limits)) continue;
      return properties.error(key,
                              fmt::format("Cordwood cannot disable {}; remove that entry, and choose with "
                                          "ssl.cipher.suites and the trust store instead",
                                          quote_for_message(entry)),
                              Errc::unsupported);
    }
  }
  return {};
}

Result<void> read_named_groups(const Settings& settings, JavaTlsLimits& limits) {
  const std::vector<std::string> names = settings.list(kNamedGroupsKey);
  if (names.empty()) return {};
  limits.groups.clear();
  for (const std::string& name : names) {
    const std::optional<std::string> group = openssl_group(name);
    if (group && std::ranges::count(limits.groups, *group) == 0) limits.groups.push_back(*group);
  }
  if (!limits.groups.empty()) return {};
  return settings.error(kNamedGroupsKey, "add x25519, secp256r1, secp384r1, secp521r1 or x448", Errc::unsupported);
}

Result<void> reject_fips(const Settings& properties) {
  constexpr int kMaxProviders = 20;
  constexpr std::string_view kWhy = "Cordwood has no FIPS mode";
  for (const std::string_view key : {"com.redhat.fips", "semeru.fips", "org.bouncycastle.fips.approved_only"}) {
    if (equals_ignoring_case(properties.text(key), "true")) return properties.error(key, kWhy, Errc::unsupported);
  }
  for (int number = 1; number <= kMaxProviders; ++number) {
    const std::string key = fmt::format("security.provider.{}", number);
    if (to_ascii_lower(properties.text(key)).contains("fips")) return properties.error(key, kWhy, Errc::unsupported);
  }
  return {};
}

std::optional<Error> objection_to_verification(const Settings& properties) {
  for (const std::string_view key :
       {"com.sun.net.ssl.checkRevocation", "com.sun.security.enableCRLDP", "ocsp.enable"}) {
    if (!equals_ignoring_case(properties.text(key), "true")) continue;
    return properties.error(key,
                            "Cordwood cannot check whether a certificate is revoked; remove the option, and deny "
                            "revoked clients with ACLs",
                            Errc::unsupported);
  }
  constexpr std::string_view kLengthKey = "jdk.tls.maxCertificateChainLength";
  if (const auto length = properties.number(kLengthKey, INT_MAX); length && std::cmp_less(*length, kMaxChainLength)) {
    return properties.error(kLengthKey, fmt::format("Cordwood's limit is always {}", kMaxChainLength),
                            Errc::unsupported);
  }
  return std::nullopt;
}

}  // namespace

std::string java_tls_option(TlsRole role, std::string_view name) {
  return fmt::format("-Djdk.tls.{}.{}", role == TlsRole::server ? "server" : "client", name);
}

Result<JavaTlsLimits> JavaTlsLimits::read(const Settings& settings, TlsRole role, io::FileSystem& fs) {
  const Settings properties = TRY(read_java_security_properties(settings, fs));
  TRY(reject_fips(properties));
  JavaTlsLimits limits;
  TRY(read_named_groups(settings, limits));
  TRY(read_disabled_algorithms(properties, kDisabledForTlsKey, limits));
  TRY(read_disabled_algorithms(properties, kDisabledForChainsKey, limits));
  if (limits.groups.empty()) return properties.error(kDisabledForTlsKey, "it leaves no group for the key exchange");

  limits.signature_schemes = settings.list(java_tls_option(role, "SignatureSchemes"));
  // The option can also be a word, such as "matched".
  const Result<std::int64_t> dh_bits = properties.number("jdk.tls.ephemeralDHKeySize", 0);
  if (role == TlsRole::server && dh_bits && *dh_bits > kOfferedDhBits) limits.disabled_suite_parts.emplace_back("DHE");
  constexpr std::string_view kLegacySecretKey = "jdk.tls.allowLegacyMasterSecret";
  if (equals_ignoring_case(properties.text(kLegacySecretKey), "false")) {
    limits.tls12_objection = properties.error(
        kLegacySecretKey, "Cordwood cannot require the extended master secret; set ssl.enabled.protocols=TLSv1.3",
        Errc::unsupported);
  }
  limits.verification_objection = objection_to_verification(properties);
  return limits;
}

bool JavaTlsLimits::allows_suite(std::string_view iana_name) const {
  const std::string name = fmt::format("_{}_", to_ascii_upper(iana_name));
  return std::ranges::none_of(disabled_suite_parts,
                              [&name](const std::string& part) { return name.contains("_" + part + "_"); });
}

}  // namespace cordwood::security
