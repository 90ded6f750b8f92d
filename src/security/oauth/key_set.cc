#include "security/oauth/key_set.h"

#include <cjose/cjose.h>
#include <fmt/format.h>
#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <optional>

#include "base/openssl.h"
#include "base/text/base64.h"
#include "base/text/text_encoding.h"

namespace cordwood::security::oauth {

struct PublicKey {
  std::shared_ptr<cjose_jwk_t> jwk;
  std::string_view curve;  // points into kJwsAlgorithms
  std::size_t signature_bytes = 0;
};

namespace {

// Bounds the work for one login. Only a token without a key id has several candidates.
constexpr std::size_t kMaxCandidateKeys = 8;

struct JwsAlgorithm {
  std::string_view name;
  std::string_view curve;  // empty for RSA
  cjose_jwk_ec_curve curve_id = CJOSE_JWK_EC_INVALID;
  std::size_t coordinate_bytes = 0;
};

constexpr std::array<JwsAlgorithm, 9> kJwsAlgorithms = {{
    {"RS256"},
    {"RS384"},
    {"RS512"},
    {"PS256"},
    {"PS384"},
    {"PS512"},
    {"ES256", "P-256", CJOSE_JWK_EC_P_256, 32},
    {"ES384", "P-384", CJOSE_JWK_EC_P_384, 48},
    {"ES512", "P-521", CJOSE_JWK_EC_P_521, 66},
}};

// Returns a big-endian number without leading zeros. It is empty if the member is missing or malformed.
std::vector<std::uint8_t> key_number(const Json& key, std::string_view member) {
  std::vector<std::uint8_t> number;
  for (const std::byte byte :
       from_base64(key[member].text().value_or(""), Base64Alphabet::either).value_or(ByteVector())) {
    if (!number.empty() || byte != std::byte{0}) number.push_back(static_cast<std::uint8_t>(byte));
  }
  return number;
}

Result<PublicKey> import_rsa_key(const Json& key) {
  constexpr std::size_t kMinModulusBytes = 2048 / 8;
  constexpr std::size_t kMaxModulusBytes = 16384 / 8;
  std::vector<std::uint8_t> modulus = key_number(key, "n");
  std::vector<std::uint8_t> exponent = key_number(key, "e");
  if (modulus.size() < kMinModulusBytes || modulus.size() > kMaxModulusBytes) {
    return Error{Errc::invalid, "an RSA key must have 2048 to 16384 bits"};
  }
  if (exponent.empty() || (exponent.size() == 1 && exponent[0] < 3)) {
    return Error{Errc::invalid, "its exponent is invalid"};
  }
  const cjose_jwk_rsa_keyspec spec{
      .e = exponent.data(), .elen = exponent.size(), .n = modulus.data(), .nlen = modulus.size()};
  cjose_err error{};
  cjose_jwk_t* const jwk = cjose_jwk_create_RSA_spec(&spec, &error);
  if (jwk == nullptr) return Error{Errc::invalid, "it is not a valid RSA key"};
  return PublicKey{{jwk, &cjose_jwk_release}, {}, modulus.size()};
}

Result<PublicKey> import_ec_key(const Json& key) {
  const auto* const algorithm = std::ranges::find(kJwsAlgorithms, key["crv"].text().value_or(""), &JwsAlgorithm::curve);
  if (algorithm == kJwsAlgorithms.end() || algorithm->curve.empty()) {
    return Error{Errc::invalid, "its curve is not P-256, P-384 or P-521"};
  }
  std::vector<std::uint8_t> x = key_number(key, "x");
  std::vector<std::uint8_t> y = key_number(key, "y");
  const cjose_jwk_ec_keyspec spec{
      .crv = algorithm->curve_id, .x = x.data(), .xlen = x.size(), .y = y.data(), .ylen = y.size()};
  cjose_err error{};
  cjose_jwk_t* const jwk = cjose_jwk_create_EC_spec(&spec, &error);
  if (jwk == nullptr) return Error{Errc::invalid, "it is not a point on its curve"};
  return PublicKey{{jwk, &cjose_jwk_release}, algorithm->curve, 2 * algorithm->coordinate_bytes};
}

Result<PublicKey> import_public_key(const Json& key) {
  if (key["kty"].text() == "RSA") return import_rsa_key(key);
  if (key["kty"].text() == "EC") return import_ec_key(key);
  return Error{Errc::invalid, "its type is not RSA or EC"};
}

bool is_for_verifying(const Json& key) {
  if (key["use"] && key["use"].text() != "sig") return false;
  const auto is_verify = [](const Json& operation) { return operation.text() == "verify"; };
  return !key["key_ops"] || std::ranges::any_of(key["key_ops"].items(), is_verify);
}

bool has_valid_signature(const Jwt& token, const PublicKey& key) {
  if (token.signature_bytes != key.signature_bytes) return false;
  cjose_err error{};
  const std::unique_ptr<cjose_jws_t, decltype(&cjose_jws_release)> jws(
      cjose_jws_import(token.text.data(), token.text.size(), &error), &cjose_jws_release);
  const bool is_valid = jws && cjose_jws_verify(jws.get(), key.jwk.get(), &error);
  // An error that is left in the queue would be blamed on this thread's next TLS call.
  ERR_clear_error();
  return is_valid;
}

}  // namespace

struct KeySet::Key {
  std::optional<std::string> id;
  std::optional<std::string> algorithm;
  PublicKey public_key;
};

Result<KeySet> KeySet::parse(std::string_view text) {
  const Json keys = TRY(Json::parse_object(text))["keys"];
  if (!keys.is_array()) return Error{Errc::invalid, "not a key set, because it has no \"keys\" array"};
  initialize_openssl();
  KeySet set;
  std::size_t number = 0;
  for (const Json& key : keys.items()) {
    ++number;
    if (!is_for_verifying(key)) continue;
    Result<PublicKey> imported = import_public_key(key);
    ERR_clear_error();
    if (!imported) {
      set.skipped_.push_back(fmt::format("key {}: {}", number, imported.error().what));
      continue;
    }
    set.keys_.push_back(
        std::make_shared<const Key>(Key{std::optional<std::string>(key["kid"].text()),
                                        std::optional<std::string>(key["alg"].text()), std::move(*imported)}));
  }
  return set;
}

Result<void> KeySet::verify(const Jwt& token) const {
  const auto* const algorithm =
      std::ranges::find(kJwsAlgorithms, token.header["alg"].text().value_or(""), &JwsAlgorithm::name);
  if (algorithm == kJwsAlgorithms.end()) {
    return Error{Errc::invalid, "the token is not signed with an RS, PS or ES algorithm"};
  }
  if (token.header["crit"]) return Error{Errc::invalid, "the token has a critical header that is not supported"};
  const std::optional<std::string_view> id = token.header["kid"].text();
  if (!id && token.header["kid"]) return Error{Errc::invalid, "the token's key id is not a string"};

  std::size_t candidates = 0;
  for (const std::shared_ptr<const Key>& key : keys_) {
    if (id && key->id != id) continue;
    if (key->public_key.curve != algorithm->curve || (key->algorithm && key->algorithm != algorithm->name)) continue;
    if (has_valid_signature(token, key->public_key)) return {};
    if (++candidates == kMaxCandidateKeys) break;
  }
  if (candidates > 0) return Error{Errc::invalid, "the token's signature is wrong"};
  return Error{Errc::not_found, fmt::format("the key set has no key for {}{}", algorithm->name,
                                            id ? " with the id " + quote_for_message(*id) : "")};
}

}  // namespace cordwood::security::oauth
