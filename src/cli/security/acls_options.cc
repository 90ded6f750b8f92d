#include "cli/security/acls_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/text/strings.h"
#include "cli/support/kafka_tool.h"

namespace cordwood::cli {
namespace {

using protocol::AclOperation;
using protocol::AclPatternType;
using protocol::AclPermission;
using protocol::AclResourceType;

constexpr std::string_view kAclPatternTypes[] = {"literal", "prefixed", "any", "match"};
constexpr std::string_view kAclOperations[] = {"All",
                                               "Read",
                                               "Write",
                                               "Create",
                                               "Delete",
                                               "Alter",
                                               "Describe",
                                               "ClusterAction",
                                               "DescribeConfigs",
                                               "AlterConfigs",
                                               "IdempotentWrite",
                                               "CreateTokens",
                                               "DescribeTokens",
                                               "TwoPhaseCommit"};

constexpr OptionSpec kAclsOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to"},
    {.name = "bootstrap-controller",
     .argument = "HOST:PORT,…",
     .help = "controllers to connect to, instead of brokers"},
    {.name = "command-config", .argument = "FILE", .help = "file with client properties", .value_is_optional = true},
    {.name = "list", .help = "list the ACLs of the given resources, or of all"},
    {.name = "add", .help = "add ACLs"},
    {.name = "remove", .help = "remove ACLs; without a principal, all ACLs of the given resources"},
    {.name = "topic", .argument = "TOPIC", .help = "a topic, or '*' for all topics", .repeatable = true},
    {.name = "group", .argument = "GROUP", .help = "a group, or '*' for all groups", .repeatable = true},
    {.name = "cluster", .help = "the cluster"},
    {.name = "transactional-id",
     .argument = "ID",
     .help = "a transactional id, or '*' for all ids",
     .repeatable = true},
    {.name = "delegation-token",
     .argument = "ID",
     .help = "a delegation token, or '*' for all tokens",
     .repeatable = true},
    {.name = "user-principal",
     .argument = "PRINCIPAL",
     .help = "a user as the resource of CreateTokens or DescribeTokens",
     .repeatable = true},
    {.name = "resource-pattern-type",
     .argument = "TYPE",
     .help = "how names are meant. With --list and --remove, 'any' selects literal and prefixed patterns of exactly "
             "this name, and 'match' selects every pattern that applies to it",
     .default_text = "literal",
     .choices = kAclPatternTypes},
    {.name = "operation",
     .argument = "OPERATION",
     .help = "an operation to allow or deny",
     .default_text = "All",
     .repeatable = true,
     .choices = kAclOperations},
    {.name = "allow-principal",
     .argument = "PRINCIPAL",
     .help = "a principal to allow, such as User:alice, or 'User:*' for everyone",
     .repeatable = true},
    {.name = "allow-host",
     .argument = "HOST",
     .help = "an IP address or network (10.0.0.0/8) from which the principals are allowed",
     .default_text = "*",
     .repeatable = true},
    {.name = "deny-principal",
     .argument = "PRINCIPAL",
     .help = "a principal to deny, whatever other ACLs allow",
     .repeatable = true},
    {.name = "deny-host",
     .argument = "HOST",
     .help = "an IP address or network from which the principals are denied",
     .default_text = "*",
     .repeatable = true},
    {.name = "producer",
     .help = "the ACLs of a producer: Write, Describe and Create on topics, Write and Describe on transactional ids"},
    {.name = "idempotent", .help = "with --producer, also IdempotentWrite on the cluster"},
    {.name = "consumer", .help = "the ACLs of a consumer: Read and Describe on topics, Read on groups"},
    {.name = "principal",
     .argument = "PRINCIPAL",
     .help = "with --list, show only the ACLs of this principal",
     .repeatable = true,
     .value_is_optional = true},
    {.name = "force", .help = "remove without asking for confirmation"},
    {.name = "json", .help = "with --list, print one JSON object per ACL (Cordwood only)"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
    {.name = "help", .help = "show this help"},
};

JavaError acl_usage_error(std::string message) {
  return {std::string(kAclUsageError), std::move(message)};
}

client::ResourcePattern cluster_pattern() {
  return {AclResourceType::cluster, "kafka-cluster", AclPatternType::literal};
}

Tried<AclPatternType> acl_pattern_type(const Options& options) {
  const std::string text = TRY(tried(options.value("resource-pattern-type"))).value_or("literal");
  for (const auto type :
       {AclPatternType::any, AclPatternType::match, AclPatternType::literal, AclPatternType::prefixed}) {
    if (equals_ignoring_case(text, acl_name(type))) return type;
  }
  const std::string cause = equals_ignoring_case(text, "unknown")
                                ? "Unknown resource-pattern-type: " + text
                                : fmt::format("Value [{}] is not one of [ANY|MATCH|LITERAL|PREFIXED]", text);
  return with_cause({"joptsimple.OptionArgumentConversionException",
                     fmt::format("Cannot parse argument '{}' of option resource-pattern-type", text)},
                    {"joptsimple.ValueConversionException", cause});
}

// Names are written without underscores, in any case: DescribeConfigs.
AclOperation parse_acl_operation(std::string_view text) {
  constexpr auto kNames = acl_names(AclOperation{});
  for (std::size_t code = 0; code < kNames.size(); ++code) {
    std::string name(kNames[code]);
    std::erase(name, '_');
    if (equals_ignoring_case(name, java_trimmed(text))) return static_cast<AclOperation>(code);
  }
  return AclOperation::unknown;
}

std::set<AclOperation> operations_of_resource(AclResourceType type) {
  using enum AclOperation;
  switch (type) {
    case AclResourceType::topic:
      return {all, read, write, create, describe, remove, alter, describe_configs, alter_configs};
    case AclResourceType::group:
      return {all, read, describe, remove, describe_configs, alter_configs};
    case AclResourceType::cluster:
      return {all, create, cluster_action, describe_configs, alter_configs, idempotent_write, alter, describe};
    case AclResourceType::transactional_id:
      return {all, describe, write, two_phase_commit};
    case AclResourceType::delegation_token:
      return {all, describe};
    case AclResourceType::user:
      return {all, create_tokens, describe_tokens};
    default:
      return {all};
  }
}

// The operations that the command line names for resources of this type. --producer and --consumer name none for
// some types.
std::set<AclOperation> named_acl_operations(const Options& options, AclResourceType type) {
  using enum AclOperation;
  std::set<AclOperation> operations;
  if (options.has("producer")) {
    if (type == AclResourceType::topic) operations.insert({write, describe, create});
    if (type == AclResourceType::transactional_id) operations.insert({write, describe});
    if (type == AclResourceType::cluster && options.has("idempotent")) operations.insert(idempotent_write);
  }
  if (options.has("consumer")) {
    if (type == AclResourceType::topic) operations.insert({read, describe});
    if (type == AclResourceType::group) operations.insert(read);
  }
  if (options.has("producer") || options.has("consumer")) return operations;
  for (const std::string& text : options.values("operation")) operations.insert(parse_acl_operation(text));
  if (operations.empty()) operations.insert(all);
  return operations;
}

Tried<std::set<client::AclEntry>> named_acl_entries(const Options& options, const std::set<AclOperation>& operations) {
  std::set<client::AclEntry> entries;
  for (const AclPermission permission : {AclPermission::allow, AclPermission::deny}) {
    const std::string prefix = to_ascii_lower(acl_name(permission));
    const std::set<std::string> principals = TRY(acl_principals(options, prefix + "-principal"));
    if (!principals.empty() && operations.contains(AclOperation::any)) {
      return illegal_argument("operation must not be ANY");
    }
    std::vector<std::string> hosts = options.values(prefix + "-host");
    if (hosts.empty()) hosts.emplace_back(protocol::kAclWildcard);
    for (const std::string& principal : principals) {
      for (const std::string& host : hosts) {
        for (const AclOperation operation : operations) {
          entries.insert({principal, std::string(java_trimmed(host)), operation, permission});
        }
      }
    }
  }
  return entries;
}

std::optional<JavaError> check_acl_operations(AclResourceType type, const std::set<client::AclEntry>& entries) {
  const std::set<AclOperation> valid = operations_of_resource(type);
  const auto is_valid = [&](const client::AclEntry& entry) { return valid.contains(entry.operation); };
  if (std::ranges::all_of(entries, is_valid)) return std::nullopt;
  std::vector<std::string_view> names;
  for (const AclOperation operation : valid) names.push_back(acl_name(operation));
  return acl_usage_error(
      fmt::format("ResourceType {} only supports operations [{}]", acl_name(type), fmt::join(names, ", ")));
}

// Returns an empty text if the options go together.
std::string_view acl_option_conflict(const Options& options) {
  if (options.has("principal") && !options.has("list")) {
    return "The --principal option is only available if --list is set";
  }
  if (options.has("json") && !options.has("list")) return "The --json option is only available if --list is set";
  if (options.has("producer") && !options.has("topic")) return "With --producer you must specify a --topic";
  if (options.has("idempotent") && !options.has("producer")) {
    return "The --idempotent option is only available if --producer is set";
  }
  const bool has_producer_resource = options.has("cluster") || options.has("transactional-id");
  if (options.has("consumer") &&
      (!options.has("topic") || !options.has("group") || (has_producer_resource && !options.has("producer")))) {
    return "With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option "
           "should be specified.";
  }
  return {};
}

}  // namespace

constexpr Grammar kAclsGrammar{.habit = Habit::joptsimple, .options = kAclsOptions};

std::optional<int> check_acl_options(const Command& self, const Options& options, Session& session) {
  if (options.has("bootstrap-server") == options.has("bootstrap-controller")) {
    return usage_and_exit_code(self, session,
                               fmt::format("{} of --bootstrap-server or --bootstrap-controller must be specified",
                                           options.has("bootstrap-server") ? "Only one" : "One"));
  }
  constexpr std::string_view kActions[] = {"list", "add", "remove"};
  if (std::ranges::count_if(kActions, [&](std::string_view action) { return options.has(action); }) != 1) {
    return usage_and_exit_code(self, session, "Command must include exactly one action: --list, --add, --remove. ");
  }
  constexpr std::string_view kNotWithList[] = {"producer",        "consumer",  "allow-host",
                                               "allow-principal", "deny-host", "deny-principal"};
  constexpr std::string_view kNotWithRole[] = {"operation", "deny-principal", "deny-host"};
  if (const auto code = check_invalid(self, options, session, "list", kNotWithList)) return code;
  if (const auto code = check_invalid(self, options, session, "producer", kNotWithRole)) return code;
  if (const auto code = check_invalid(self, options, session, "consumer", kNotWithRole)) return code;
  const std::string_view conflict = acl_option_conflict(options);
  if (!conflict.empty()) return usage_and_exit_code(self, session, conflict);
  return std::nullopt;
}

Tried<std::set<client::ResourcePattern>> acl_resources(const Options& options) {
  constexpr std::pair<std::string_view, AclResourceType> kNamedResources[] = {
      {"topic", AclResourceType::topic},
      {"group", AclResourceType::group},
      {"transactional-id", AclResourceType::transactional_id},
      {"delegation-token", AclResourceType::delegation_token},
      {"user-principal", AclResourceType::user}};
  const AclPatternType pattern_type = TRY(acl_pattern_type(options));
  std::set<client::ResourcePattern> resources;
  for (const auto& [option, type] : kNamedResources) {
    for (const std::string& name : options.values(option)) {
      // Kafka's tool trims every name but that of a transactional id.
      const bool is_trimmed = type != AclResourceType::transactional_id;
      resources.insert({type, is_trimmed ? std::string(java_trimmed(name)) : name, pattern_type});
    }
  }
  if (options.has("idempotent") || (options.has("cluster") && pattern_type == AclPatternType::literal)) {
    resources.insert(cluster_pattern());
  }
  return resources;
}

Tried<std::set<std::string>> acl_principals(const Options& options, std::string_view option) {
  std::set<std::string> principals;
  for (const std::string& value : options.values(option)) {
    const std::string_view principal = java_trimmed(value);
    if (!principal.contains(':')) {
      return illegal_argument(
          fmt::format("expected a string in format principalType:principalName but got {}", principal));
    }
    principals.emplace(principal);
  }
  return principals;
}

Tried<AclsByResource> acls_to_remove(const Options& options) {
  const std::set<client::ResourcePattern> resources = TRY(acl_resources(options));
  if (resources.empty()) {
    return acl_usage_error(
        "You must provide at least one resource: --topic <topic> or --cluster or --group <group> or "
        "--delegation-token <Delegation Token ID>");
  }
  AclsByResource acls;
  for (const client::ResourcePattern& resource : resources) {
    const std::set<AclOperation> operations = named_acl_operations(options, resource.resource_type);
    if (operations.empty()) continue;
    std::set<client::AclEntry> entries = TRY(named_acl_entries(options, operations));
    if (std::optional<JavaError> error = check_acl_operations(resource.resource_type, entries)) return *error;
    acls.emplace(resource, std::move(entries));
  }
  return acls;
}

Tried<AclsByResource> acls_to_add(const Options& options) {
  const AclPatternType pattern_type = TRY(acl_pattern_type(options));
  if (pattern_type == AclPatternType::any || pattern_type == AclPatternType::match) {
    return acl_usage_error(fmt::format("A '--resource-pattern-type' value of '{}' is not valid when adding acls.",
                                       acl_name(pattern_type)));
  }
  AclsByResource acls = TRY(acls_to_remove(options));
  if (std::ranges::any_of(acls, [](const auto& resource) { return resource.second.empty(); })) {
    return acl_usage_error("You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.");
  }
  return acls;
}

}  // namespace cordwood::cli
