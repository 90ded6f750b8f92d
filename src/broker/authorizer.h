// broker/authorizer.h — may this peer do that? The first step of every handler.
//
// Handlers ask with Kafka's operations and resources. Broker::StartOptions::authorizer decides. Without one, everything
// is allowed, as in Kafka without authorizer.class.name.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/exchange.h"

namespace cordwood::broker {

// Numbers of the protocol (DescribeAcls; bits of the authorized operations).
enum class Operation : std::int8_t {
  read = 3,
  write = 4,
  create = 5,
  remove = 6,
  alter = 7,
  describe = 8,
  cluster_action = 9,
  describe_configs = 10,
  alter_configs = 11,
  idempotent_write = 12,
  create_tokens = 13,
  describe_tokens = 14,
  two_phase_commit = 15,
};

enum class Resource : std::int8_t {
  topic = 2,
  group = 3,
  cluster = 4,
  transactional_id = 5,
  delegation_token = 6,
  user = 7,
};

// The cluster has this name as a resource.
inline constexpr std::string_view kClusterResource = "kafka-cluster";

enum class Verdict { allowed, denied };

// Thread safety: authorize() runs on event loops and other threads at the same time. It must not block or call into the
// broker.
class Authorizer {
 public:
  virtual ~Authorizer() = default;

  // The principal and its host are in `request.peer()`.
  virtual Verdict authorize(const Exchange& request, Operation operation, Resource resource,
                            std::string_view name) const = 0;

  // The same verdict, for a check whose denial is no error, such as filtering a listing. It is not logged.
  virtual Verdict authorize_quietly(const Exchange& request, Operation operation, Resource resource,
                                    std::string_view name) const {
    return authorize(request, operation, resource, name);
  }

  // Whether the operation is allowed on at least one resource of this type.
  virtual Verdict authorize_any(const Exchange& /*request*/, Operation /*operation*/, Resource /*resource*/) const {
    return Verdict::denied;
  }
};

// Whether the exchange's principal, from its host, may do `operation` on the resource called `name`.
inline Verdict authorise(const Exchange& exchange, Operation operation, Resource resource, std::string_view name) {
  const Authorizer* authorizer = exchange.admission().authorizer;
  return authorizer == nullptr ? Verdict::allowed : authorizer->authorize(exchange, operation, resource, name);
}

// See Authorizer::authorize_quietly().
inline Verdict authorize_quietly(const Exchange& exchange, Operation operation, Resource resource,
                                 std::string_view name) {
  const Authorizer* authorizer = exchange.admission().authorizer;
  return authorizer == nullptr ? Verdict::allowed : authorizer->authorize_quietly(exchange, operation, resource, name);
}

// Returns the operations in `supported` that the principal may do on the resource. Bit N stands for Operation N, as in
// the authorized_operations fields of responses.
std::int32_t authorized_operations(const Exchange& exchange, Resource resource, std::string_view name,
                                   std::int32_t supported);

}  // namespace cordwood::broker
