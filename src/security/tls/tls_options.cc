#include "security/tls/tls_options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/ssl.h>
#if defined(__aarch64__)
#include <sys/auxv.h>
#endif

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "security/tls/java_limits.h"

namespace cordwood::security {
namespace {

constexpr std::string_view kEnabledProtocolsKey = "ssl.enabled.protocols";
constexpr std::string_view kCipherSuitesKey = "ssl.cipher.suites";

// Returns the setting's value in lower case. An empty or absent value is accepted, and returned as empty.
Result<std::string> read_tls_choice(const Settings& settings, std::string_view key,
                                    std::initializer_list<std::string_view> choices, Errc code = Errc::invalid) {
  const std::string value = settings.text(key);
  const auto is_chosen = [&](std::string_view choice) { return equals_ignoring_case(value, choice); };
  if (value.empty() || std::ranges::any_of(choices, is_chosen)) return to_ascii_lower(value);
  return settings.error(
      key, fmt::format("{} is not supported; use {}", quote_for_message(value), fmt::join(choices, " or ")), code);
}

// These settings choose Java code. The values that select the JDK's own code describe what OpenSSL does too.
Result<void> check_java_implementations(const Settings& settings) {
  const auto check = [&](std::string_view key, std::initializer_list<std::string_view> choices) {
    return read_tls_choice(settings, key, choices, Errc::unsupported);
  };
  TRY(check("ssl.provider", {"SunJSSE"}));
  TRY(check("ssl.engine.factory.class", {"org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"}));
  TRY(check("ssl.keymanager.algorithm", {"SunX509", "PKIX", "NewSunX509"}));
  TRY(check("ssl.trustmanager.algorithm", {"PKIX", "SunPKIX", "SunX509", "X509", "X.509"}));
  TRY(check("ssl.secure.random.implementation",
            {"NativePRNG", "NativePRNGBlocking", "NativePRNGNonBlocking", "SHA1PRNG", "DRBG"}));
  return {};
}

// Returns Kafka's key, or that of the JVM's default if only that one is set.
std::string key_in_force(const Settings& settings, std::string_view kafka_key, const std::string& java_key) {
  return settings.list(kafka_key).empty() && !settings.list(java_key).empty() ? java_key : std::string(kafka_key);
}

struct TlsVersions {
  bool tls12 = false;
  bool tls13 = false;
};

Result<TlsVersions> read_enabled_versions(const Settings& settings, std::string_view key, Logger& logger) {
  const std::vector<std::string> names = settings.list(key);
  if (names.empty()) return TlsVersions{true, true};
  TlsVersions versions;
  for (const std::string& name : names) {
    if (name == "TLSv1.2") {
      versions.tls12 = true;
    } else if (name == "TLSv1.3") {
      versions.tls13 = true;
    } else if (name == "TLSv1.1" || name == "TLSv1" || name == "SSLv3" || name == "SSLv2Hello") {
      logger.warn("{}: {} is obsolete and stays disabled", settings.describe(key), name);
    } else {
      return settings.error(key, fmt::format("{} is not a protocol; use TLSv1.2 or TLSv1.3", quote_for_message(name)));
    }
  }
  if (!versions.tls12 && !versions.tls13) return settings.error(key, "add TLSv1.2 or TLSv1.3");
  return versions;
}

bool has_aes_instructions() {
#if defined(__x86_64__)
  return __builtin_cpu_supports("aes") && __builtin_cpu_supports("pclmul");
#elif defined(__aarch64__)
  return (getauxval(AT_HWCAP) & HWCAP_AES) != 0;
#else
  return false;
#endif
}

// The fastest suite on this CPU comes first. All of them have forward secrecy.
std::vector<std::string> default_cipher_suites() {
  std::vector<std::string_view> ciphers = {"AES_128_GCM_SHA256", "AES_256_GCM_SHA384"};
  ciphers.insert(has_aes_instructions() ? ciphers.end() : ciphers.begin(), "CHACHA20_POLY1305_SHA256");
  std::vector<std::string> suites;
  for (const std::string_view cipher : ciphers) suites.push_back(fmt::format("TLS_{}", cipher));
  ciphers.insert(ciphers.end(), {"AES_128_CBC_SHA256", "AES_256_CBC_SHA384", "AES_128_CBC_SHA", "AES_256_CBC_SHA"});
  for (const std::string_view cipher : ciphers) {
    suites.push_back(fmt::format("TLS_ECDHE_ECDSA_WITH_{}", cipher));
    suites.push_back(fmt::format("TLS_ECDHE_RSA_WITH_{}", cipher));
  }
  return suites;
}

// Java knows these names but never negotiates them.
bool is_obsolete_cipher_suite(std::string_view name) {
  const std::initializer_list<std::string_view> parts = {"_3DES_", "_DES",  "_RC4_",   "_ECDH_",
                                                         "_anon_", "_NULL", "_EXPORT_"};
  return std::ranges::any_of(parts, [&](std::string_view part) { return name.contains(part); });
}

Result<void> read_cipher_suites(const Settings& settings, std::string_view key, TlsVersions versions,
                                const JavaTlsLimits& limits, Logger& logger, TlsOptions& options) {
  std::vector<std::string> suites = settings.list(key);
  const bool is_default = suites.empty();
  if (is_default) suites = default_cipher_suites();
  for (const std::string& suite : suites) {
    if (suite == "TLS_EMPTY_RENEGOTIATION_INFO_SCSV") continue;  // a signal that OpenSSL sends by itself
    if (is_obsolete_cipher_suite(suite)) {
      logger.warn("{}: {} is obsolete and stays disabled", settings.describe(key), quote_for_message(suite));
      continue;
    }
    const std::string_view openssl_name = OPENSSL_cipher_name(suite.c_str());
    if (openssl_name == "(NONE)") {
      return settings.error(key, fmt::format("{} is not a cipher suite; use IANA names such as TLS_AES_128_GCM_SHA256",
                                             quote_for_message(suite)));
    }
    if (!limits.allows_suite(suite)) {
      if (!is_default) logger.warn("{}: {} is disabled by a JVM option", settings.describe(key), suite);
      continue;
    }
    const bool is_tls12 = suite.contains("_WITH_");
    if (!(is_tls12 ? versions.tls12 : versions.tls13)) continue;
    std::string& list = is_tls12 ? options.tls12_ciphers : options.tls13_ciphers;
    list += fmt::format("{}{}", list.empty() ? "" : ":", openssl_name);
  }
  if (options.tls12_ciphers.empty() && options.tls13_ciphers.empty()) {
    return settings.error(key, "none of these suites can be used with the enabled protocols");
  }
  return {};
}

}  // namespace

Result<TlsOptions> TlsOptions::read(const Settings& settings, TlsRole role, Logger& logger) {
  return read_within({}, settings, role, logger);
}

Result<TlsOptions> TlsOptions::read_within(const JavaTlsLimits& limits, const Settings& settings, TlsRole role,
                                           Logger& logger) {
  TRY(check_java_implementations(settings));
  const std::string protocols_key = key_in_force(settings, kEnabledProtocolsKey, java_tls_option(role, "protocols"));
  const std::string suites_key = key_in_force(settings, kCipherSuitesKey, java_tls_option(role, "cipherSuites"));
  TlsVersions versions = TRY(read_enabled_versions(settings, protocols_key, logger));
  versions = {versions.tls12 && limits.allows_tls12, versions.tls13 && limits.allows_tls13};
  if (!versions.tls12 && !versions.tls13) {
    return settings.error(protocols_key, "jdk.tls.disabledAlgorithms disables all of these protocols");
  }
  const std::string protocol =
      TRY(read_tls_choice(settings, "ssl.protocol", {"TLSv1.3", "TLSv1.2", "TLS", "SSL", "TLSv1.1", "TLSv1", "SSLv3"}));
  // In Java this setting limits only a client's default cipher suites.
  const bool is_limited = !protocol.empty() && protocol != "tlsv1.3" && protocol != "tls" && protocol != "ssl";
  if (role == TlsRole::client && is_limited && versions.tls12 && settings.list(suites_key).empty()) {
    versions.tls13 = false;
  }

  TlsOptions options;
  TRY(read_cipher_suites(settings, suites_key, versions, limits, logger, options));
  if (limits.tls12_objection && !options.tls12_ciphers.empty()) return *limits.tls12_objection;
  if (role == TlsRole::server) {
    const std::string auth = TRY(read_tls_choice(settings, "ssl.client.auth", {"required", "requested", "none"}));
    if (auth == "required") options.client_auth = ClientAuth::required;
    if (auth == "requested") options.client_auth = ClientAuth::requested;
  } else {
    constexpr std::string_view kKey = "ssl.endpoint.identification.algorithm";
    const std::string algorithm = to_ascii_lower(settings.text(kKey, "https"));
    if (!algorithm.empty() && algorithm != "https" && algorithm != "ldap" && algorithm != "ldaps") {
      return settings.error(kKey, "use https, or an empty value to skip host name verification");
    }
    options.verifies_host = !algorithm.empty();
  }
  const bool verifies_peer = role == TlsRole::client || options.client_auth != ClientAuth::none;
  if (limits.verification_objection && verifies_peer) return *limits.verification_objection;
  return options;
}

}  // namespace cordwood::security
