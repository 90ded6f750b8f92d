#include <fmt/format.h>

#include <utility>

#include "base/mutex.h"
#include "base/text/base64.h"
#include "base/text/text_encoding.h"
#include "security/sasl/scram.h"
#include "security/sasl/scram_keys.h"
#include "security/sasl/scram_messages.h"

namespace cordwood::security {
namespace {

// The server chooses the count before it has proved anything, and the derivation may run on an event loop.
constexpr std::int32_t kMaxAcceptedScramIterations = 16 * kMaxScramIterations;

class ScramLogin final : public SaslLogin, public std::enable_shared_from_this<ScramLogin> {
 public:
  explicit ScramLogin(ScramClientOptions options) : options_(std::move(options)) {}

  std::string_view mechanism() const override { return scram_mechanism_name(options_.mechanism); }
  Result<std::unique_ptr<SaslClient>> begin(MayBlock may_block) override;

  const ScramClientOptions& options() const { return options_; }

  ByteVector salted_password(const ByteVector& salt, std::int32_t iterations) {
    {
      const MutexLock lock(mu_);
      if (cached_.iterations == iterations && cached_.salt == salt) return cached_.salted_password;
    }
    ByteVector salted = pbkdf2(scram_hash(options_.mechanism), as_bytes(options_.password), salt, iterations);
    const MutexLock lock(mu_);
    cached_ = {salt, iterations, salted};
    return salted;
  }

 private:
  struct Derivation {
    ByteVector salt;
    std::int32_t iterations = 0;
    ByteVector salted_password;
  };

  const ScramClientOptions options_;
  Mutex mu_;
  Derivation cached_ GUARDED_BY(mu_);
};

class ScramClient final : public SaslClient {
 public:
  explicit ScramClient(std::shared_ptr<ScramLogin> login) : login_(std::move(login)) {}

  Result<std::optional<ByteVector>> step(BytesView reply) override {
    switch (std::exchange(stage_, Stage::ended)) {
      case Stage::start:
        return to_vector(as_bytes(first_message()));
      case Stage::server_first:
        return to_vector(as_bytes(TRY(final_message(as_text(reply)))));
      case Stage::server_final:
        TRY(verify_server(as_text(reply)));
        return std::optional<ByteVector>();
      case Stage::ended:
        break;
    }
    return fail("the exchange has already ended");
  }

 private:
  enum class Stage : std::uint8_t { start, server_first, server_final, ended };

  std::string first_message() {
    const ScramClientOptions& options = login_->options();
    nonce_ = options.make_nonce();
    auth_message_ =
        fmt::format("n={},r={}{}", escape_scram_name(options.user), nonce_, options.is_token ? ",tokenauth=true" : "");
    stage_ = Stage::server_first;
    return "n,," + auth_message_;
  }

  Result<std::string> final_message(std::string_view reply) {
    const std::optional<ScramServerFirst> first = parse_scram_server_first(reply);
    if (!first) return fail("the server's first message is malformed");
    if (!first->nonce.starts_with(nonce_) || first->nonce == nonce_) return fail("the server's nonce is invalid");
    if (first->iterations < kMinScramIterations || first->iterations > kMaxAcceptedScramIterations) {
      return fail(fmt::format("the server asks for {} iterations, and only {} to {} are accepted", first->iterations,
                              kMinScramIterations, kMaxAcceptedScramIterations));
    }
    const ScramMechanism mechanism = login_->options().mechanism;
    const ByteVector salted = login_->salted_password(first->salt, first->iterations);
    credential_ = scram_credential_from_salted(mechanism, salted, first->salt, first->iterations);
    const std::string without_proof = fmt::format("c=biws,r={}", first->nonce);  // "biws" is "n,," in Base64
    auth_message_ += fmt::format(",{},{}", reply, without_proof);
    stage_ = Stage::server_final;
    return fmt::format("{},p={}", without_proof, to_base64(scram_client_proof(mechanism, salted, auth_message_)));
  }

  Result<void> verify_server(std::string_view reply) const {
    const std::optional<ScramServerFinal> last = parse_scram_server_final(reply);
    if (!last) return fail("the server's final message is malformed");
    if (last->error) return fail("the server reports the error " + quote_for_message(*last->error));
    if (!is_scram_server_signature(login_->options().mechanism, credential_, auth_message_, last->signature)) {
      return fail("the server's signature is wrong, so the server does not have this user's credential");
    }
    return {};
  }

  Error fail(std::string_view why) const {
    return {Errc::invalid, fmt::format("Authentication with {} failed: {}", login_->mechanism(), why)};
  }

  std::shared_ptr<ScramLogin> login_;
  Stage stage_ = Stage::start;
  std::string nonce_;
  std::string auth_message_;
  ScramCredential credential_;
};

Result<std::unique_ptr<SaslClient>> ScramLogin::begin(MayBlock /*may_block*/) {
  return std::make_unique<ScramClient>(shared_from_this());
}

}  // namespace

std::shared_ptr<SaslLogin> make_scram_login(ScramClientOptions options) {
  return std::make_shared<ScramLogin>(std::move(options));
}

}  // namespace cordwood::security
