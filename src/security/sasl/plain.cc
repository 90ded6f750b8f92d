#include "security/sasl/plain.h"

#include <fmt/format.h>
#include <openssl/crypto.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "base/sha2.h"
#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "security/sasl/jaas_lookup.h"

namespace cordwood::security {
namespace {

// Comparing hashes takes the same time whatever the lengths of the passwords are.
using PasswordHashes = std::map<std::string, ByteVector, std::less<>>;

class PlainServer final : public SaslServer {
 public:
  explicit PlainServer(std::shared_ptr<const PasswordHashes> users) : users_(std::move(users)) {}

  // The texts of the errors are Kafka's.
  Result<Step> step(BytesView message) override {
    const std::string_view text = as_text(message);
    if (const std::ptrdiff_t count = std::ranges::count(text, '\0') + 1; count != 3) {
      return Error{Errc::invalid, fmt::format("Invalid SASL/PLAIN response: expected 3 tokens, got {}",
                                              std::min<std::ptrdiff_t>(count, 4))};
    }
    const std::vector<std::string_view> parts = split_at(text, '\0');
    const std::string_view authorization_id = parts[0];
    const std::string_view user = parts[1];
    const std::string_view password = parts[2];
    if (user.empty()) return Error{Errc::invalid, "Authentication failed: username not specified"};
    if (password.empty()) return Error{Errc::invalid, "Authentication failed: password not specified"};
    if (!is_password_of(user, password))
      return Error{Errc::invalid, "Authentication failed: Invalid username or password"};
    if (!authorization_id.empty() && authorization_id != user) {
      return Error{Errc::invalid, std::string(kForeignAuthorizationId)};
    }
    return Step{.reply = {}, .identity = Identity{.user = std::string(user)}};
  }

  std::string failure_detail() const override { return detail_; }

 private:
  bool is_password_of(std::string_view user, std::string_view password) {
    const ByteVector hash = sha2(Sha2::sha256, as_bytes(password));
    const auto found = users_->find(user);
    const bool is_known = found != users_->end();
    const ByteVector& expected = is_known ? found->second : hash;
    const bool is_equal = CRYPTO_memcmp(hash.data(), expected.data(), hash.size()) == 0;
    if (is_known && is_equal) return true;
    detail_ = fmt::format("{} user {}", is_known ? "wrong password for" : "unknown", quote_for_message(user));
    return false;
  }

  std::shared_ptr<const PasswordHashes> users_;
  std::string detail_;
};

class PlainServerFactory final : public SaslServerFactory {
 public:
  explicit PlainServerFactory(PasswordHashes users) : users_(std::make_shared<PasswordHashes>(std::move(users))) {}
  std::unique_ptr<SaslServer> begin() const override { return std::make_unique<PlainServer>(users_); }

 private:
  std::shared_ptr<const PasswordHashes> users_;
};

class PlainClient final : public SaslClient {
 public:
  explicit PlainClient(ByteVector message) : message_(std::move(message)) {}
  Result<std::optional<ByteVector>> step(BytesView /*reply*/) override { return std::exchange(message_, std::nullopt); }

 private:
  std::optional<ByteVector> message_;
};

class PlainLogin final : public SaslLogin {
 public:
  explicit PlainLogin(ByteVector message) : message_(std::move(message)) {}
  std::string_view mechanism() const override { return "PLAIN"; }
  Result<std::unique_ptr<SaslClient>> begin(MayBlock /*may_block*/) override {
    return std::make_unique<PlainClient>(message_);
  }

 private:
  ByteVector message_;
};

}  // namespace

std::shared_ptr<const SaslServerFactory> make_plain_server(const std::vector<JaasEntry>& entries) {
  constexpr std::string_view kUserPrefix = "user_";
  PasswordHashes users;
  for (const JaasEntry& entry : entries) {
    if (!is_entry_for(entry, "PLAIN")) continue;
    for (const auto& [key, password] : entry.options) {
      if (!key.starts_with(kUserPrefix)) continue;
      users.emplace(key.substr(kUserPrefix.size()), sha2(Sha2::sha256, as_bytes(password)));
    }
  }
  return std::make_shared<PlainServerFactory>(std::move(users));
}

std::shared_ptr<SaslLogin> make_plain_login(const std::string& user, const std::string& password) {
  return std::make_shared<PlainLogin>(to_vector(as_bytes('\0' + user + '\0' + password)));
}

}  // namespace cordwood::security
