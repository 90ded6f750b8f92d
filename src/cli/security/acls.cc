// kafka-acls: lists, adds and removes ACLs.
#include "client/admin/acls.h"

#include <fmt/format.h>

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/text/json_string.h"
#include "base/text/strings.h"
#include "cli/input/text_file.h"
#include "cli/security/acls_options.h"
#include "cli/support/answer.h"
#include "cli/support/kafka_tool.h"
#include "command/command.h"

namespace cordwood::cli {
namespace {

constexpr std::string_view kAboutAcls = "This tool helps to manage acls on kafka.";

std::string acl_pattern_text(const Output& out, const client::ResourcePattern& pattern) {
  return fmt::format("ResourcePattern(resourceType={}, name={}, patternType={})", acl_name(pattern.resource_type),
                     out.one_line(pattern.name), acl_name(pattern.pattern_type));
}

std::string acl_entry_text(const Output& out, const client::AclEntry& entry) {
  return fmt::format("(principal={}, host={}, operation={}, permissionType={})", out.one_line(entry.principal),
                     out.one_line(entry.host), acl_name(entry.operation), acl_name(entry.permission));
}

template <class Entries>
std::string acl_entry_lines(const Output& out, const Entries& entries) {
  std::string lines;
  for (const client::AclEntry& entry : entries) lines += fmt::format("\t{}\n", acl_entry_text(out, entry));
  return lines;
}

std::string acl_json_string(std::string_view text) {
  std::string json;
  append_json_string(json, text, JsonStyle::terminal);
  return json;
}

void print_acls(Output& out, const Options& options, const AclsByResource& acls) {
  for (const auto& [pattern, entries] : acls) {
    if (!options.has("json")) {
      out.print("Current ACLs for resource `{}`:\n{}\n", acl_pattern_text(out, pattern), acl_entry_lines(out, entries));
      continue;
    }
    for (const client::AclEntry& entry : entries) {
      out.print(R"({{"resourceType":"{}","resourceName":{},"patternType":"{}","principal":{},"host":{},)"
                R"("operation":"{}","permissionType":"{}"}})"
                "\n",
                acl_name(pattern.resource_type), acl_json_string(pattern.name), acl_name(pattern.pattern_type),
                acl_json_string(entry.principal), acl_json_string(entry.host), acl_name(entry.operation),
                acl_name(entry.permission));
    }
  }
}

Tried<client::Nothing> list_acls(client::Cluster& cluster, const Options& options, Session& session) {
  const std::set<client::ResourcePattern> resources = TRY(acl_resources(options));
  const std::set<std::string> principals = TRY(acl_principals(options, "principal"));
  std::vector<std::optional<client::ResourcePattern>> filters(resources.begin(), resources.end());
  if (filters.empty()) filters.emplace_back();
  std::vector<client::AclBinding> found;
  for (const auto& filter : filters) {
    const std::vector<client::AclBinding> more = TRY(tried_get(client::describe_acls(cluster, filter)));
    found.insert(found.end(), more.begin(), more.end());
  }
  const auto print = [&](const std::string* principal) {
    AclsByResource acls;
    for (const auto& [pattern, entry] : found) {
      if (principal == nullptr || entry.principal == *principal) acls[pattern].insert(entry);
    }
    print_acls(session.out, options, acls);
  };
  if (principals.empty()) print(nullptr);
  for (const std::string& principal : principals) {
    if (!options.has("json")) session.out.print("ACLs for principal `{}`\n", session.out.one_line(principal));
    print(&principal);
  }
  return client::Nothing{};
}

Tried<client::Nothing> add_acls(client::Cluster& cluster, const Options& options, Session& session) {
  Output& out = session.out;
  const AclsByResource acls = TRY(acls_to_add(options));
  for (const auto& [pattern, entries] : acls) {
    const std::vector<client::AclBinding> bindings = TRY(tried_get(client::describe_acls(cluster, pattern)));
    std::set<client::AclEntry> existing;
    for (const client::AclBinding& binding : bindings) existing.insert(binding.entry);
    std::vector<client::AclEntry> missing;
    for (const client::AclEntry& entry : entries) {
      if (existing.contains(entry)) {
        out.print("Acl (pattern={}, entry={}) already exists.\n", acl_pattern_text(out, pattern),
                  acl_entry_text(out, entry));
      } else {
        missing.push_back(entry);
      }
    }
    if (missing.empty()) continue;
    out.print("Adding ACLs for resource `{}`: \n {}\n", acl_pattern_text(out, pattern), acl_entry_lines(out, missing));
    out.flush();
    TRY(tried_get(client::create_acls(cluster, pattern, missing)));
  }
  return client::Nothing{};
}

// Reads one line, byte by byte so that the next question gets the next line.
Tried<bool> confirm_acl_removal(Session& session, std::string_view question) {
  session.out.print("{} (y/n)\n", question);
  session.out.flush();
  const std::optional<std::string> answer = read_answer(session);
  if (!answer) {
    return JavaError{"java.io.IOException", "No answer was given. Use --force to remove ACLs without confirmation."};
  }
  return equals_ignoring_case(*answer, "y");
}

Tried<client::Nothing> remove_acls(client::Cluster& cluster, const Options& options, Session& session) {
  const AclsByResource acls = TRY(acls_to_remove(options));
  for (const auto& [filter, entries] : acls) {
    const std::string filter_text = acl_pattern_text(session.out, filter);
    const std::string question =
        entries.empty() ? fmt::format("Are you sure you want to delete all ACLs for resource filter `{}`?", filter_text)
                        : fmt::format("Are you sure you want to remove ACLs: \n {} from resource filter `{}`?",
                                      acl_entry_lines(session.out, entries), filter_text);
    if (!options.has("force") && !TRY(confirm_acl_removal(session, question))) continue;
    TRY(tried_get(client::delete_acls(cluster, filter, {entries.begin(), entries.end()})));
  }
  return client::Nothing{};
}

Tried<client::Nothing> run_acl_action(const Options& options, Session& session) {
  const std::optional<std::string> config_file = TRY(tried(options.value("command-config")));
  if (options.has("command-config") && !config_file) {
    session.out.write("Did not load any properties since the property file is not specified\n");
  }
  const std::unique_ptr<AdminClient> admin = TRY(make_admin_client(session, options, config_file.value_or("")));
  if (options.has("add")) return add_acls(admin->cluster, options, session);
  if (options.has("remove")) return remove_acls(admin->cluster, options, session);
  return list_acls(admin->cluster, options, session);
}

int run_acls(const Command& self, const Words& words, Session& session) {
  if (words.empty()) return usage_and_exit_code(self, session, kAboutAcls);
  const Parsed<Options> options = parse_options(*self.grammar, words);
  if (!options) {
    const int code = usage_and_exit_code(self, session, options.error().message);
    suggest_option(self, session, options.error());
    return code;
  }
  if (const auto code = help_or_version(self, *options, session, kAboutAcls)) return *code;
  if (const auto code = check_acl_options(self, *options, session)) return *code;
  const Tried<client::Nothing> done = run_acl_action(*options, session);
  if (done) return 0;
  const JavaError& error = done.error();
  if (is_input_error(error)) return print_input_error(session, error);
  if (error.java_class == kAclUsageError) return usage_and_exit_code(self, session, error.message);
  session.out.print("Error while executing ACL command: {}\n{}\n", error.message, error.stack_trace());
  return 1;
}

}  // namespace

extern const Command acls_command{
    .name = "acls",
    .kafka_name = "kafka-acls",
    .summary = "list, add and remove access control lists (ACLs)",
    .grammar = &kAclsGrammar,
    .run = run_acls,
};

}  // namespace cordwood::cli
