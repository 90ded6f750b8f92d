// The options of kafka-acls, and the resources and ACLs that a command line names.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "cli/support/java_error.h"
#include "client/admin/acls.h"
#include "command/command.h"

namespace cordwood::cli {

extern const Grammar kAclsGrammar;

// Prints the error and returns the exit code if options are missing or do not go together.
std::optional<int> check_acl_options(const Command& self, const Options& options, Session& session);

// The functions below put this in place of a Java class if the error is to be printed above the table of options.
inline constexpr std::string_view kAclUsageError = "usage";

// The resources of --topic, --group and the like. It may be empty.
Tried<std::set<client::ResourcePattern>> acl_resources(const Options& options);

// The values of an option such as --allow-principal.
Tried<std::set<std::string>> acl_principals(const Options& options, std::string_view option);

using AclsByResource = std::map<client::ResourcePattern, std::set<client::AclEntry>>;

Tried<AclsByResource> acls_to_add(const Options& options);
// A resource without entries stands for all of its ACLs.
Tried<AclsByResource> acls_to_remove(const Options& options);

}  // namespace cordwood::cli
