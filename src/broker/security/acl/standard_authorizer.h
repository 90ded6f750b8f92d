// Decides requests by the ACLs in the metadata, like Kafka's StandardAuthorizer (KIP-801).
//
// A super user may do everything. For any other principal, a DENY that matches wins over every ALLOW. A resource that
// no ACL covers is closed, unless allow.everyone.if.no.acl.found is set. Until the first call of update(), only super
// users are allowed. See docs/contributing/internals/security.md.
//
// Thread safety: one thread at a time calls update() or apply(); the other methods are safe for all threads.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "base/result.h"
#include "broker/authorizer.h"

namespace cordwood {
class Clock;
class Logger;
}  // namespace cordwood

namespace cordwood::metrics {
class Registry;
}

namespace cordwood::broker {

struct Config;
namespace metadata {
struct Image;
struct ImageChange;
}  // namespace metadata

// The only value of authorizer.class.name that is supported, besides the empty one.
inline constexpr std::string_view kStandardAuthorizerClass = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

// Whether authorizer.class.name is set.
bool has_authorizer_class(const Config& config);

struct AuthorizerSettings {
  std::set<std::string, std::less<>> super_users;  // such as "User:admin"
  bool allow_everyone_if_no_acl_found = false;

  // Reads super.users and allow.everyone.if.no.acl.found from `config.given`. Fails with Errc::invalid if a super user
  // is not of the form TYPE:NAME.
  static Result<AuthorizerSettings> from_config(const Config& config);
};

class StandardAuthorizer final : public Authorizer {
 public:
  // Returns null if authorizer.class.name is not set. Fails with Errc::unsupported for another class, and as
  // AuthorizerSettings::from_config() does. The clock, logger and registry must outlive the authorizer.
  static Result<std::shared_ptr<StandardAuthorizer>> open(const Config& config, const Clock& clock, Logger& logger,
                                                          metrics::Registry& registry);

  // Adds a counter of denials to `registry`, so each authorizer needs a registry of its own.
  StandardAuthorizer(AuthorizerSettings settings, const Clock& clock, Logger& logger, metrics::Registry& registry);
  ~StandardAuthorizer() override;

  // Enforces the ACLs of `image`, and indexes all of them. The first image must be complete: one that is still catching
  // up with the metadata log may lack a DENY.
  void update(const std::shared_ptr<const metadata::Image>& image);
  // Moves on from the image that is enforced to the next. Call it before the change is acknowledged to a client.
  void apply(const metadata::ImageChange& change);

  Verdict authorize(const Exchange& request, Operation operation, Resource resource,
                    std::string_view name) const override;
  Verdict authorize_quietly(const Exchange& request, Operation operation, Resource resource,
                            std::string_view name) const override;
  Verdict authorize_any(const Exchange& request, Operation operation, Resource resource) const override;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace cordwood::broker
