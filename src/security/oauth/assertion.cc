#include "security/oauth/assertion.h"

#include <cjose/cjose.h>
#include <fmt/format.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>

#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/openssl.h"
#include "base/text/base64.h"
#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "security/oauth/json.h"
#include "security/oauth/oauth_settings.h"
#include "security/oauth/provider_endpoint.h"

namespace cordwood::security::oauth {
namespace {

constexpr std::string_view kAssertionFileKey = "sasl.oauthbearer.assertion.file";
constexpr std::string_view kPrivateKeyFileKey = "sasl.oauthbearer.assertion.private.key.file";
constexpr std::string_view kTemplateFileKey = "sasl.oauthbearer.assertion.template.file";
constexpr std::string_view kAssertionAlgorithmKey = "sasl.oauthbearer.assertion.algorithm";

using PrivateKey = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using SigningKey = std::unique_ptr<cjose_jwk_t, decltype(&cjose_jwk_release)>;

// Reads PEM, or the Base64 of PKCS#8 without the lines around it, which Kafka accepts too. Null if it cannot.
PrivateKey decode_private_key(std::string text, std::string passphrase) {
  if (!text.contains("-----BEGIN")) {
    text = fmt::format("-----BEGIN {0}PRIVATE KEY-----\n{1}\n-----END {0}PRIVATE KEY-----\n",
                       passphrase.empty() ? "" : "ENCRYPTED ", trim_blanks(text));
  }
  const std::unique_ptr<BIO, decltype(&BIO_free)> input(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())),
                                                        &BIO_free);
  // With a passphrase, even an empty one, OpenSSL never prompts on the terminal.
  PrivateKey key(PEM_read_bio_PrivateKey(input.get(), nullptr, nullptr, passphrase.data()), &EVP_PKEY_free);
  ERR_clear_error();
  return key;
}

// Converts the key to a JWK, the form that cjose signs with. Null if the key does not fit the algorithm.
SigningKey signing_key_of(const EVP_PKEY& key, std::string_view algorithm) {
  constexpr int kP256Bytes = 32;
  Json jwk = Json::object();
  const auto add = [&](std::string_view member, const char* parameter, int size = 0) {
    BIGNUM* number = nullptr;
    if (EVP_PKEY_get_bn_param(&key, parameter, &number) != 1) return;
    std::vector<unsigned char> bytes(static_cast<std::size_t>(size > 0 ? size : BN_num_bytes(number)));
    BN_bn2binpad(number, bytes.data(), static_cast<int>(bytes.size()));
    BN_clear_free(number);
    jwk.set(member, Json::string(to_base64_url(std::as_bytes(std::span(bytes)))));
  };
  std::array<char, 64> curve{};
  if (algorithm == "RS256" && EVP_PKEY_is_a(&key, "RSA") == 1) {
    jwk.set("kty", Json::string("RSA"));
    add("n", OSSL_PKEY_PARAM_RSA_N);
    add("e", OSSL_PKEY_PARAM_RSA_E);
    add("d", OSSL_PKEY_PARAM_RSA_D);
  } else if (algorithm == "ES256" && EVP_PKEY_get_group_name(&key, curve.data(), curve.size(), nullptr) == 1 &&
             std::string_view(curve.data()) == SN_X9_62_prime256v1) {
    jwk.set("kty", Json::string("EC"));
    jwk.set("crv", Json::string("P-256"));
    add("x", OSSL_PKEY_PARAM_EC_PUB_X, kP256Bytes);
    add("y", OSSL_PKEY_PARAM_EC_PUB_Y, kP256Bytes);
    add("d", OSSL_PKEY_PARAM_PRIV_KEY, kP256Bytes);
  }
  cjose_err error{};
  SigningKey imported(cjose_jwk_import_json(jwk.get(), &error), &cjose_jwk_release);
  ERR_clear_error();
  return imported;
}

Result<std::string> random_assertion_id() {
  std::array<unsigned char, 16> bytes{};
  if (RAND_bytes(bytes.data(), bytes.size()) != 1) return Error{Errc::io, "OpenSSL has no random bytes"};
  return to_base64_url(std::as_bytes(std::span(bytes)));
}

Result<std::string> read_setting_file(const Settings& settings, std::string_view key, io::FileSystem& fs) {
  const std::string path = TRY(required_setting(settings, key));
  TRY(check_allowed(settings, key, kAllowedFilesKey));
  Result<std::string> text = read_text_file(fs, path);
  if (!text) return settings.error(key, text.error().message());
  return text;
}

Result<SigningKey> load_signing_key(const Settings& settings, std::string_view algorithm, io::FileSystem& fs) {
  const PrivateKey key = decode_private_key(TRY(read_setting_file(settings, kPrivateKeyFileKey, fs)),
                                            settings.text("sasl.oauthbearer.assertion.private.key.passphrase"));
  const std::string path = settings.text(kPrivateKeyFileKey);
  if (!key) {
    return settings.error(kPrivateKeyFileKey, path + " has no private key in PEM format, or the passphrase is wrong");
  }
  SigningKey signing_key = signing_key_of(*key, algorithm);
  if (!signing_key) {
    return settings.error(kPrivateKeyFileKey,
                          fmt::format("the key in {} does not fit {}={}", path, kAssertionAlgorithmKey, algorithm));
  }
  return signing_key;
}

Result<void> apply_template(const Settings& settings, io::FileSystem& fs, Json& header, Json& claims) {
  if (settings.text(kTemplateFileKey).empty()) return {};
  const Result<Json> file = Json::parse_object(TRY(read_setting_file(settings, kTemplateFileKey, fs)));
  const std::string path = settings.text(kTemplateFileKey);
  if (!file) return settings.error(kTemplateFileKey, fmt::format("{}: {}", path, file.error().what));
  const Json own_header = (*file)["header"];
  const Json own_claims = (*file)["payload"];
  if ((own_header && !header.set_all(own_header)) || (own_claims && !claims.set_all(own_claims))) {
    return settings.error(kTemplateFileKey, path + ": \"header\" and \"payload\" must be JSON objects");
  }
  return {};
}

// As in Kafka, the template overrides the claim settings, and the times override the template.
Result<std::string> sign_assertion(const Settings& settings, const Environment& environment) {
  const std::string algorithm = to_ascii_upper(settings.text(kAssertionAlgorithmKey, "RS256"));
  if (algorithm != "RS256" && algorithm != "ES256") {
    return settings.error(kAssertionAlgorithmKey, "the value must be RS256 or ES256");
  }
  initialize_openssl();
  const SigningKey key = TRY(load_signing_key(settings, algorithm, environment.fs));

  const Settings claim_settings = settings.with_prefix("sasl.oauthbearer.assertion.claim.");
  Json header = Json::object();
  Json claims = Json::object();
  for (const std::string_view claim : {"aud", "iss", "sub"}) {
    const std::string value = settings.text(fmt::format("sasl.oauthbearer.assertion.claim.{}", claim));
    if (!value.empty()) claims.set(claim, Json::string(value));
  }
  TRY(apply_template(settings, environment.fs, header, claims));
  const std::int64_t now = environment.clock.now().value / 1000;
  header.set("alg", Json::string(algorithm));
  header.set("typ", Json::string("JWT"));
  claims.set("iat", Json::integer(now));
  claims.set("exp", Json::integer(now + TRY(number_between(claim_settings, "exp.seconds", 300, 0, 86'400))));
  claims.set("nbf", Json::integer(now - TRY(number_between(claim_settings, "nbf.seconds", 60, 0, 3600))));
  if (TRY(claim_settings.flag("jti.include", false))) claims.set("jti", Json::string(TRY(random_assertion_id())));

  const std::string payload = claims.to_string();
  const std::vector<std::uint8_t> bytes(payload.begin(), payload.end());
  cjose_err error{};
  const std::unique_ptr<cjose_jws_t, decltype(&cjose_jws_release)> jws(
      cjose_jws_sign(key.get(), header.get(), bytes.data(), bytes.size(), &error), &cjose_jws_release);
  const char* compact = nullptr;
  const bool is_signed = jws && cjose_jws_export(jws.get(), &compact, &error) && compact != nullptr;
  ERR_clear_error();
  if (!is_signed) return settings.error(kPrivateKeyFileKey, "cannot sign with this key");
  return std::string(compact);
}

Result<std::string> make_assertion(const Settings& settings, const Environment& environment) {
  if (settings.text(kAssertionFileKey).empty()) return sign_assertion(settings, environment);
  const std::string text = TRY(read_setting_file(settings, kAssertionFileKey, environment.fs));
  if (trim_blanks(text).empty()) return settings.error(kAssertionFileKey, "the file is empty");
  return std::string(trim_blanks(text));
}

}  // namespace

bool has_assertion(const Settings& settings) {
  return !settings.text(kAssertionFileKey).empty() || !settings.text("sasl.oauthbearer.assertion.claim.iss").empty();
}

Result<AssertionSource> open_assertion_source(const Settings& settings, const Environment& environment) {
  TRY(make_assertion(settings, environment));
  return AssertionSource([settings, environment] { return make_assertion(settings, environment); });
}

}  // namespace cordwood::security::oauth
