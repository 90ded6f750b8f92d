#include "security/tls/stores/store_loader.h"

#include <fmt/format.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <optional>
#include <system_error>
#include <utility>

#include "base/text/base64.h"
#include "base/text/java_order.h"
#include "base/text/log_escape.h"
#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "io/file_system.h"
#include "security/tls/stores/jks.h"
#include "security/tls/stores/pem.h"
#include "security/tls/stores/pkcs12.h"

namespace cordwood::security {
namespace {

// The names of the settings that both kinds of store have.
struct StoreKeys {
  std::string_view type;
  std::string_view location;
  std::string_view password;
  std::string_view certificates;  // inline PEM
};
constexpr StoreKeys kKeyStoreKeys{"ssl.keystore.type", "ssl.keystore.location", "ssl.keystore.password",
                                  "ssl.keystore.certificate.chain"};
constexpr StoreKeys kTrustStoreKeys{"ssl.truststore.type", "ssl.truststore.location", "ssl.truststore.password",
                                    "ssl.truststore.certificates"};
constexpr StoreKeys kJavaTrustStoreKeys{"-Djavax.net.ssl.trustStoreType", "-Djavax.net.ssl.trustStore",
                                        "-Djavax.net.ssl.trustStorePassword", ""};
constexpr std::string_view kInlineKeyKey = "ssl.keystore.key";

// OpenSSL's built-in path is that of the distribution on which the binary was built.
constexpr std::array<const char*, 5> kSystemCaBundles = {
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Alpine, Arch
    "/etc/pki/tls/certs/ca-bundle.crt",                   // Fedora, RHEL, Amazon Linux
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // the same, without the compatibility link
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem",
};

std::optional<std::string> optional_setting(const Settings& settings, std::string_view key) {
  return settings.find(key) ? std::optional(settings.text(key)) : std::nullopt;
}

bool is_pem_store(const Settings& settings, const StoreKeys& keys) {
  return equals_ignoring_case(settings.text(keys.type), "PEM");
}

Result<void> check_store_settings(const Settings& settings, const StoreKeys& keys) {
  const bool is_pem = is_pem_store(settings, keys);
  const bool has_file = settings.find(keys.location).has_value();
  if (settings.find(keys.certificates)) {
    if (!is_pem) return settings.error(keys.certificates, fmt::format("this setting needs {}=PEM", keys.type));
    if (has_file) {
      return settings.error(keys.certificates, fmt::format("{} is set too; remove one of them", keys.location));
    }
  }
  if (!settings.text(keys.password).empty()) {
    if (is_pem) {
      return settings.error(keys.password, "a PEM store has no password; an encrypted key takes ssl.key.password");
    }
    if (!has_file) return settings.error(keys.password, fmt::format("{} is not set", keys.location));
  }
  const std::string type = to_ascii_upper(settings.text(keys.type, "JKS"));
  if (has_file && !is_pem && type != "JKS" && type != "PKCS12") {
    return settings.error(keys.type,
                          fmt::format("{} is not supported; use JKS, PKCS12 or PEM", quote_for_message(type)),
                          Errc::unsupported);
  }
  return {};
}

Result<ByteVector> read_store_bytes(io::FileSystem& fs, const std::string& path) {
  if (const auto status = fs.status(path); status && status->is_directory) {
    return Error{Errc::invalid, "it is a directory"};
  }
  Result<ByteVector> bytes = io::read_file(fs, path, kMaxStoreSize);
  if (bytes) return bytes->empty() ? Error{Errc::invalid, "the file is empty"} : std::move(bytes);
  const Error& error = bytes.error();
  if (error.code == Errc::limit) {
    return Error{Errc::limit, fmt::format("the file is larger than {} MiB", kMaxStoreSize.value / MiB)};
  }
  if (error.code == Errc::not_found) {
    const bool is_quoted = path.starts_with('"') || path.starts_with('\'');
    return Error{Errc::not_found,
                 is_quoted ? "the file does not exist; remove the quotes around its name" : "the file does not exist"};
  }
  return Error{Errc::io, error.sys_errno != 0 ? std::generic_category().message(error.sys_errno) : error.what};
}

bool is_base64_of_store(BytesView bytes) {
  const Result<std::string> text = decode_text(as_text(bytes));
  if (!text) return false;
  std::string digits = *text;
  std::erase_if(digits, [](char c) { return c == ' ' || c == '\n' || c == '\t'; });
  const std::optional<ByteVector> decoded = from_base64(digits);
  return decoded && (looks_like_jks(*decoded) || looks_like_pkcs12(*decoded) || looks_like_pem(as_text(*decoded)));
}

// Says what a file really is, if it does not have the configured format.
Error unexpected_store_format(BytesView bytes, const StoreKeys& keys, std::string_view expected) {
  const auto needs_type = [&](std::string_view type) {
    return Error{Errc::invalid, fmt::format("it is a {0} file; set {1}={0}", type, keys.type)};
  };
  if (looks_like_jks(bytes)) return needs_type("JKS");
  if (looks_like_pkcs12(bytes)) return needs_type("PKCS12");
  if (looks_like_pem(as_text(bytes))) return needs_type("PEM");
  std::string cause = fmt::format("it is not a {} file", expected);
  if (as_text(bytes).starts_with("\xCE\xCE\xCE\xCE")) {
    cause = "it is a JCEKS file; convert it with `keytool -importkeystore -deststoretype PKCS12`";
  } else if (parse_certificate(bytes)) {
    cause = fmt::format("it is a certificate in DER format; convert it with `openssl x509` and set {}=PEM", keys.type);
  } else if (parse_der<d2i_AutoPrivateKey, EVP_PKEY_free>(bytes)) {
    cause = fmt::format("it is a private key in DER format; convert it with `openssl pkey` and set {}=PEM", keys.type);
  } else if (is_base64_of_store(bytes)) {
    cause = "it is Base64-encoded; decode it with `base64 -d`";
  } else if (as_text(bytes).substr(0, 4).contains("\xEF\xBF\xBD")) {
    cause = "it is a binary file that was corrupted by saving it as text; copy it again";
  }
  return {Errc::invalid, std::move(cause)};
}

Result<StoreContent> read_pem_store(std::string_view text, const StorePasswords& passwords) {
  if (!passwords.key) return StoreContent{{}, TRY(read_pem_certificates(text)), {}};
  PrivateKey key = TRY(read_pem_private_key(text, passwords.key));
  const std::vector<Certificate> certificates = TRY(read_pem_certificates(text));
  return StoreContent{{TRY(assemble_key_entry(std::move(key), certificates))}, {}, {}};
}

Result<StoreContent> read_store_file(const Settings& settings, const StoreKeys& keys, const StorePasswords& passwords,
                                     io::FileSystem& fs) {
  const ByteVector bytes = TRY(read_store_bytes(fs, settings.text(keys.location)));
  if (is_pem_store(settings, keys)) {
    if (!looks_like_pem(as_text(bytes))) return unexpected_store_format(bytes, keys, "PEM");
    return read_pem_store(as_text(bytes), passwords);
  }
  if (!looks_like_jks(bytes) && !looks_like_pkcs12(bytes)) return unexpected_store_format(bytes, keys, "JKS or PKCS12");
  if (passwords.key && !passwords.store) return Error{Errc::invalid, fmt::format("{} is not set", keys.password)};
  return looks_like_jks(bytes) ? read_jks(bytes, passwords) : read_pkcs12(bytes, passwords);
}

Error unusable_store(const Settings& settings, const StoreKeys& keys, const Error& cause) {
  const std::string path = escape_for_log(settings.text(keys.location));
  return settings.error(keys.location, fmt::format("cannot use {}: {}", path, cause.what),
                        cause.code == Errc::unsupported ? Errc::unsupported : Errc::invalid);
}

Result<StoreContent> load_store_file(const Settings& settings, const StoreKeys& keys, const StorePasswords& passwords,
                                     io::FileSystem& fs) {
  const std::string path = settings.text(keys.location);
  if (path.empty()) return settings.error(keys.location, "the value is empty; name a file or remove the setting");
  // Such a value may be a private key, so the message must not show it.
  if (path.contains("-BEGIN ") || path.starts_with("LS0tLS1CRUdJT") || path.size() > 1024) {
    return settings.error(keys.location, "the value must be the name of a file, not its content");
  }
  Result<StoreContent> content = read_store_file(settings, keys, passwords, fs);
  if (!content) return unusable_store(settings, keys, content.error());
  return content;
}

// Calls `read` with the value of an inline PEM setting, and puts the setting's name before an error.
template <class Read>
auto read_inline_pem(const Settings& settings, std::string_view key, Read read) -> decltype(read(key)) {
  const std::string_view text = settings.find(key).value_or("");
  if (std::cmp_greater(text.size(), kMaxStoreSize.value)) {
    return settings.error(key, fmt::format("the value is larger than {} MiB", kMaxStoreSize.value / MiB));
  }
  if (is_base64_of_store(as_bytes(text))) return settings.error(key, "the value is Base64-encoded; use the PEM text");
  auto result = read(text);
  if (!result) return settings.error(key, result.error().what);
  return result;
}

Result<KeyEntry> load_inline_key(const Settings& settings, const std::optional<std::string>& key_password) {
  const std::string_view chain_key = kKeyStoreKeys.certificates;
  if (!settings.find(kInlineKeyKey)) return settings.error(chain_key, fmt::format("{} is not set", kInlineKeyKey));
  if (!settings.find(chain_key)) return settings.error(kInlineKeyKey, fmt::format("{} is not set", chain_key));
  PrivateKey key = TRY(read_inline_pem(
      settings, kInlineKeyKey, [&](std::string_view text) { return read_pem_private_key(text, key_password); }));
  const std::vector<Certificate> certificates = TRY(read_inline_pem(settings, chain_key, read_pem_certificates));
  Result<KeyEntry> entry = assemble_key_entry(std::move(key), certificates);
  if (!entry) return settings.error(kInlineKeyKey, entry.error().what);
  return entry;
}

TrustStore load_system_trust_store(io::FileSystem& fs) {
  std::vector<std::string> paths(kSystemCaBundles.begin(), kSystemCaBundles.end());
  if (const char* const chosen = std::getenv("SSL_CERT_FILE"); chosen != nullptr && *chosen != '\0') paths = {chosen};
  for (const std::string& path : paths) {
    const Result<ByteVector> bytes = read_store_bytes(fs, path);
    if (!bytes && bytes.error().code == Errc::not_found && paths.size() > 1) continue;
    const std::string source = fmt::format("the system's CA bundle {}", escape_for_log(path));
    if (!bytes) return {{}, source, bytes.error().what};
    Result<std::vector<Certificate>> certificates = read_pem_certificates(as_text(*bytes));
    if (!certificates) return {{}, source, certificates.error().what};
    return {*std::move(certificates), source, {}};
  }
  return {{}, "the system's CA bundle", "this system has none; set ssl.truststore.location"};
}

// A type such as PKCS11 names a store even without a file.
Result<void> check_java_store_type(const Settings& settings) {
  const std::string type = to_ascii_upper(settings.text(kJavaTrustStoreKeys.type));
  if (type.empty() || type == "JKS" || type == "PKCS12" || type == "PEM") return {};
  return settings.error(kJavaTrustStoreKeys.type,
                        fmt::format("{} is not supported; use JKS, PKCS12 or PEM", quote_for_message(type)),
                        Errc::unsupported);
}

Result<TrustStore> load_trust_store_file(const Settings& settings, const StoreKeys& keys,
                                         std::optional<std::string> password, io::FileSystem& fs) {
  StoreContent content = TRY(load_store_file(settings, keys, {std::move(password), std::nullopt}, fs));
  TrustStore store{std::move(content.trusted), "the trust store " + escape_for_log(settings.text(keys.location)), {}};
  if (store.certificates.empty()) store.why_empty = content.omission.empty() ? "it has no entries" : content.omission;
  return store;
}

// Java uses the public CAs if this file is missing. That would admit peers whom nobody meant to trust.
Result<TrustStore> load_default_trust_store(const Settings& settings, io::FileSystem& fs) {
  TRY(check_java_store_type(settings));
  if (trusts_system_bundle(settings)) return load_system_trust_store(fs);
  const std::string_view password = settings.find(kJavaTrustStoreKeys.password).value_or("");
  return load_trust_store_file(settings, kJavaTrustStoreKeys,
                               password.empty() ? std::nullopt : std::optional<std::string>(password), fs);
}

}  // namespace

bool trusts_system_bundle(const Settings& settings) {
  return !has_trust_store(settings) && !settings.find(kJavaTrustStoreKeys.location);
}

bool has_key_store(const Settings& settings) {
  return settings.find(kKeyStoreKeys.location) || settings.find(kKeyStoreKeys.certificates) ||
         settings.find(kInlineKeyKey);
}

bool has_trust_store(const Settings& settings) {
  return settings.find(kTrustStoreKeys.location) || settings.find(kTrustStoreKeys.certificates);
}

Result<std::vector<KeyEntry>> load_key_store(const Settings& settings, io::FileSystem& fs) {
  TRY(check_store_settings(settings, kKeyStoreKeys));
  if (!has_key_store(settings)) return std::vector<KeyEntry>();
  StorePasswords passwords{optional_setting(settings, kKeyStoreKeys.password), settings.text("ssl.key.password")};
  if (passwords.key->empty()) passwords.key = passwords.store.value_or("");
  if (settings.find(kInlineKeyKey) || settings.find(kKeyStoreKeys.certificates)) {
    return std::vector{TRY(load_inline_key(settings, passwords.key))};
  }
  std::vector<KeyEntry> keys = TRY(load_store_file(settings, kKeyStoreKeys, passwords, fs)).keys;
  // Java's key manager takes the first key that fits from a HashMap by alias.
  order_as_java(keys, [](const KeyEntry& entry) { return java_hash_code(entry.alias); });
  return keys;
}

Result<TrustStore> load_trust_store(const Settings& settings, io::FileSystem& fs) {
  const StoreKeys& keys = kTrustStoreKeys;
  TRY(check_store_settings(settings, keys));
  if (!has_trust_store(settings)) return load_default_trust_store(settings, fs);
  if (settings.find(keys.certificates)) {
    return TrustStore{TRY(read_inline_pem(settings, keys.certificates, read_pem_certificates)),
                      settings.describe(keys.certificates),
                      {}};
  }
  return load_trust_store_file(settings, keys, optional_setting(settings, keys.password), fs);
}

}  // namespace cordwood::security
