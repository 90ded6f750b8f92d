#include <fmt/format.h>

#include <utility>

#include "base/text/base64.h"
#include "base/text/text_encoding.h"
#include "security/sasl/scram.h"
#include "security/sasl/scram_keys.h"
#include "security/sasl/scram_messages.h"

namespace cordwood::security {
namespace {

// It has room for the longest user name with every character escaped.
constexpr std::size_t kMaxScramClientFirstBytes = std::size_t{128} << 10;
// The limit for the nonce and the extensions. A login keeps several copies of them until its final message, and
// thousands of clients that have proved nothing may be logging in at once.
constexpr std::size_t kMaxScramBytesAfterName = std::size_t{4} << 10;

class ScramServer final : public SaslServer {
 public:
  explicit ScramServer(std::shared_ptr<const ScramServerOptions> options) : options_(std::move(options)) {}

  Result<Step> step(BytesView message) override {
    // Any failure leaves the stage at `ended`.
    switch (std::exchange(stage_, Stage::ended)) {
      case Stage::client_first:
        return receive_first(as_text(message));
      case Stage::client_final:
        return receive_final(as_text(message));
      case Stage::ended:
        break;
    }
    return fail("a message after the end of the exchange");
  }

  std::string failure_detail() const override { return detail_; }

 private:
  enum class Stage : std::uint8_t { client_first, client_final, ended };

  Result<Step> receive_first(std::string_view message) {
    if (message.size() > kMaxScramClientFirstBytes) return fail("the first SCRAM message is too large");
    const std::optional<ScramClientFirst> first = parse_scram_client_first(message);
    if (!first) return fail("the first SCRAM message is malformed, or its user name is not ASCII");
    if (first->bare.size() - first->bare.find(',') > kMaxScramBytesAfterName) {
      return fail("the nonce and the extensions of the first SCRAM message are larger than 4 KiB");
    }
    subject_ = fmt::format("{} {}", first->is_token ? "delegation token" : "user", quote_for_message(first->user));
    const FindScramAccount& find = first->is_token ? options_->find_token : options_->find_user;
    std::optional<ScramAccount> account = find ? find(options_->mechanism, first->user) : std::nullopt;
    if (!account) return fail("no credential for " + subject_);
    account_ = std::move(*account);
    if (!first->authorization_id.empty() && first->authorization_id != first->user) {
      return Error{Errc::invalid, std::string(kForeignAuthorizationId)};
    }
    const ScramCredential& credential = account_.credential;
    if (credential.iterations < kMinScramIterations) return fail("too few iterations in the credential of " + subject_);
    nonce_ = std::string(first->nonce) + options_->make_nonce();
    const std::string reply = fmt::format("r={},s={},i={}", nonce_, to_base64(credential.salt), credential.iterations);
    auth_message_ = fmt::format("{},{},", first->bare, reply);
    stage_ = Stage::client_final;
    return Step{.reply = to_vector(as_bytes(reply)), .identity = std::nullopt};
  }

  Result<Step> receive_final(std::string_view message) {
    const std::optional<ScramClientFinal> last = parse_scram_client_final(message);
    if (!last) return fail("malformed final SCRAM message from " + subject_);
    if (last->nonce != nonce_) {
      const bool repeats_own_part = last->nonce.ends_with(nonce_);
      return fail(
          fmt::format("wrong nonce from {}{}", subject_,
                      repeats_own_part ? ". Old versions of librdkafka send it that way; upgrade the client" : ""));
    }
    auth_message_ += last->without_proof;
    if (!is_scram_client_proof(options_->mechanism, account_.credential, auth_message_, last->proof)) {
      return fail("wrong password for " + subject_);
    }
    const ByteVector signature = scram_server_signature(options_->mechanism, account_.credential, auth_message_);
    return Step{.reply = to_vector(as_bytes("v=" + to_base64(signature))), .identity = std::move(account_.identity)};
  }

  // Only the log learns the cause.
  Error fail(std::string detail) {
    detail_ = std::move(detail);
    return {Errc::invalid, ""};
  }

  std::shared_ptr<const ScramServerOptions> options_;
  Stage stage_ = Stage::client_first;
  ScramAccount account_;
  std::string subject_;  // the user or the token, for the log
  std::string nonce_;
  std::string auth_message_;
  std::string detail_;
};

class ScramServerFactory final : public SaslServerFactory {
 public:
  explicit ScramServerFactory(ScramServerOptions options)
      : options_(std::make_shared<ScramServerOptions>(std::move(options))) {}
  std::unique_ptr<SaslServer> begin() const override { return std::make_unique<ScramServer>(options_); }

 private:
  std::shared_ptr<const ScramServerOptions> options_;
};

}  // namespace

std::shared_ptr<const SaslServerFactory> make_scram_server(ScramServerOptions options) {
  return std::make_shared<ScramServerFactory>(std::move(options));
}

}  // namespace cordwood::security
