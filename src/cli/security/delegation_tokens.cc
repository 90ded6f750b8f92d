// kafka-delegation-tokens: creates, renews, expires and describes delegation tokens.
#include "client/admin/delegation_tokens.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <variant>

#include "base/text/base64.h"
#include "cli/support/kafka_tool.h"
#include "command/command.h"

namespace cordwood::cli {
namespace {

constexpr std::string_view kAboutTokens = "This tool helps to create, renew, expire, or describe delegation tokens.";

constexpr OptionSpec kTokenOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "command-config",
     .argument = "FILE",
     .help = "file with client properties; they must authenticate the client",
     .required = true},
    {.name = "create", .help = "create a token; needs --max-life-time-period"},
    {.name = "renew", .help = "postpone the expiry of a token; needs --hmac and --renew-time-period"},
    {.name = "expire", .help = "set the expiry of a token; needs --hmac and --expiry-time-period"},
    {.name = "describe", .help = "list the tokens that you own, may renew or may describe"},
    {.name = "owner-principal",
     .argument = "User:NAME",
     .help = "create the token for this user, or describe only this user's tokens",
     .repeatable = true},
    {.name = "renewer-principal",
     .argument = "User:NAME",
     .help = "a user who may renew and expire the new token",
     .repeatable = true},
    {.name = "max-life-time-period",
     .argument = "MS",
     .help = "how long the token can be kept alive; -1 for the broker's delegation.token.max.lifetime.ms"},
    {.name = "renew-time-period",
     .argument = "MS",
     .help = "time from now until the token expires; -1 for the broker's delegation.token.expiry.time.ms"},
    {.name = "expiry-time-period", .argument = "MS", .help = "time from now until the token expires; -1 for at once"},
    {.name = "hmac", .argument = "BASE64", .help = "the token's HMAC, as --create prints it"},
    {.name = "json", .help = "print the result as JSON (Cordwood only)"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
    {.name = "help", .help = "show this help"},
};
constexpr Grammar kTokenGrammar{.habit = Habit::joptsimple, .options = kTokenOptions};

// Returns the exit code if the options do not go together.
std::optional<int> check_token_options(const Command& self, const Options& options, Session& session) {
  constexpr std::array<std::string_view, 4> kActions = {"create", "renew", "expire", "describe"};
  if (std::ranges::count_if(kActions, [&](std::string_view action) { return options.has(action); }) != 1) {
    return usage_and_exit_code(self, session,
                               "Command must include exactly one action: --create, --renew, --expire or --describe");
  }
  std::optional<int> code = check_required(self, options, session, {"bootstrap-server", "command-config"});
  const auto check = [&](std::string_view action, std::initializer_list<std::string_view> required,
                         std::initializer_list<std::string_view> invalid) {
    if (!code && options.has(action)) code = check_required(self, options, session, required);
    if (!code) code = check_invalid(self, options, session, action, invalid);
  };
  check("create", {"max-life-time-period"}, {"hmac", "renew-time-period", "expiry-time-period"});
  check("renew", {"hmac", "renew-time-period"},
        {"renewer-principal", "max-life-time-period", "expiry-time-period", "owner-principal"});
  check("expire", {"hmac", "expiry-time-period"}, {"max-life-time-period", "renew-time-period", "owner-principal"});
  check("describe", {}, {"renew-time-period", "max-life-time-period", "hmac", "expiry-time-period"});
  return code;
}

// Fails as Java's decoder does.
Tried<ByteVector> decode_token_hmac(std::string_view text) {
  const std::string_view digits = text.substr(0, text.find_last_not_of('=') + 1);
  if (text.size() == 1) return illegal_argument("Input byte[] should at least have 2 bytes for base64 bytes");
  for (const char digit : digits) {
    if (is_base64_digit(digit, Base64Alphabet::standard)) continue;
    return illegal_argument(fmt::format("Illegal base64 character {:x}", static_cast<unsigned char>(digit)));
  }
  std::optional<ByteVector> bytes = from_base64(text);
  if (!bytes || digits.size() % 4 == 1) return illegal_argument("Last unit does not have enough valid bits");
  return *std::move(bytes);
}

// "2026-12-26T15:38", in local time.
std::string token_date(TimestampMs time) {
  std::string text = log_time(time);
  text.resize(text.rfind(':'));
  std::ranges::replace(text, ' ', 'T');
  return text;
}

std::vector<std::string> principal_names(const std::vector<client::TokenPrincipal>& principals) {
  std::vector<std::string> names;
  names.reserve(principals.size());
  for (const client::TokenPrincipal& principal : principals) names.push_back(principal.to_string());
  return names;
}

boost::json::object token_json(const client::DelegationToken& token) {
  const std::vector<std::string> renewers = principal_names(token.renewers);
  return {{"tokenId", token.id},
          {"hmac", to_base64(token.hmac)},
          {"owner", token.owner.to_string()},
          {"requester", token.requester.to_string()},
          {"renewers", boost::json::array(renewers.begin(), renewers.end())},
          {"issueTimeMs", token.issue_time.value},
          {"expiryTimeMs", token.expiry_time.value},
          {"maxTimeMs", token.max_time.value}};
}

class TokenTool {
 public:
  using Done = Tried<std::monostate>;

  TokenTool(const Options& options, client::Cluster& cluster, Output& out)
      : options_(options), cluster_(cluster), out_(out), is_json_(options.has("json")) {}

  Done run() {
    if (options_.has("create")) return create();
    if (options_.has("renew")) return change_expiry("renew", "renew-time-period", client::renew_delegation_token);
    if (options_.has("expire")) return change_expiry("expire", "expiry-time-period", client::expire_delegation_token);
    return describe();
  }

 private:
  Done create() {
    const auto renewers = TRY(principals("renewer-principal"));
    const DurationMs lifetime = TRY(period("max-life-time-period"));
    announce(fmt::format("Calling create token operation with renewers :{} , max-life-time-period :{}",
                         listed(renewers), lifetime.value));
    const auto owners = TRY(principals("owner-principal"));
    const auto owner = owners.empty() ? std::nullopt : std::optional(owners.front());
    const auto token = TRY(tried_get(client::create_delegation_token(cluster_, owner, renewers, lifetime)));
    if (is_json_) return print_json(token_json(token));
    out_.print("Created delegation token with tokenId : {}\n", out_.one_line(token.id));
    print_table({token});
    return std::monostate{};
  }

  Done change_expiry(std::string_view action, std::string_view period_option,
                     decltype(&client::renew_delegation_token) send) {
    const std::string hmac = TRY(tried(options_.value("hmac"))).value_or("");
    const DurationMs duration = TRY(period(period_option));
    announce(
        fmt::format("Calling {0} token operation with hmac :{1} , {0}-time-period :{2}", action, hmac, duration.value));
    const ByteVector decoded = TRY(decode_token_hmac(hmac));
    const TimestampMs expiry = TRY(tried_get(send(cluster_, decoded, duration)));
    if (is_json_) return print_json(boost::json::object{{"expiryTimeMs", expiry.value}});
    out_.print("Completed {} operation. New expiry date : {}", action, token_date(expiry));
    if (out_.is_terminal()) out_.write("\n");
    return std::monostate{};
  }

  Done describe() {
    const auto owners = TRY(principals("owner-principal"));
    announce(owners.empty() ? "Calling describe token operation for current user."
                            : "Calling describe token operation for owners: " + listed(owners));
    const auto tokens = TRY(tried_get(client::describe_delegation_tokens(cluster_, owners)));
    if (is_json_) {
      boost::json::array array;
      for (const client::DelegationToken& token : tokens) array.push_back(token_json(token));
      return print_json(array);
    }
    out_.print("Total number of tokens : {}", tokens.size());
    print_table(tokens);
    return std::monostate{};
  }

  Tried<std::vector<client::TokenPrincipal>> principals(std::string_view option) const {
    std::vector<client::TokenPrincipal> parsed;
    for (const std::string& value : options_.values(option)) {
      const std::string text(java_trimmed(value));
      const std::size_t colon = text.find(':');
      if (colon == std::string::npos) {
        return illegal_argument("expected a string in format principalType:principalName but got " + text);
      }
      parsed.push_back({text.substr(0, colon), text.substr(colon + 1)});
    }
    return parsed;
  }

  Tried<DurationMs> period(std::string_view option) const {
    return DurationMs{TRY(tried(options_.long_value(option))).value_or(-1)};
  }

  std::string listed(const std::vector<client::TokenPrincipal>& list) const {
    return out_.one_line(fmt::format("[{}]", fmt::join(principal_names(list), ", ")));
  }

  void announce(std::string_view line) {
    if (is_json_) return;
    out_.print("{}\n", line);
    out_.flush();
  }

  Done print_json(const boost::json::value& value) {
    out_.print("{}\n", boost::json::serialize(value));
    return std::monostate{};
  }

  void print_table(const std::vector<client::DelegationToken>& tokens) {
    constexpr std::string_view kRow = "\n{:15} {:30} {:15} {:15} {:25} {:15} {:15} {:15}\n";
    out_.print(kRow, "TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE", "MAXDATE");
    for (const client::DelegationToken& token : tokens) {
      out_.print(kRow, out_.one_line(token.id), to_base64(token.hmac), out_.one_line(token.owner.to_string()),
                 out_.one_line(token.requester.to_string()), listed(token.renewers), token_date(token.issue_time),
                 token_date(token.expiry_time), token_date(token.max_time));
    }
  }

  const Options& options_;
  client::Cluster& cluster_;
  Output& out_;
  bool is_json_;
};

TokenTool::Done manage_tokens(const Options& options, Session& session) {
  const auto config = TRY(tried(options.value("command-config")));
  const auto servers = TRY(tried(options.value("bootstrap-server")));
  const auto admin = TRY(make_admin_client(session, servers.value_or(""), config.value_or("")));
  return TokenTool(options, admin->cluster, session.out).run();
}

int run_delegation_tokens(const Command& self, const Words& words, Session& session) {
  if (words.empty()) return usage_and_exit_code(self, session, kAboutTokens);
  const auto options = parse_options(*self.grammar, words);
  if (!options) return print_parse_error(self, session, options.error());
  if (const auto code = help_or_version(self, *options, session, kAboutTokens)) return *code;
  if (const auto code = check_token_options(self, *options, session)) return *code;
  const auto done = manage_tokens(*options, session);
  return done ? 0 : print_with_trace(session, done.error());
}

}  // namespace

extern const Command delegation_tokens_command{
    .name = "delegation-tokens",
    .kafka_name = "kafka-delegation-tokens",
    .summary = "create, renew, expire and describe delegation tokens",
    .details =
        "A client logs in with a token through SCRAM: the token's id is the user name, its HMAC is the password, and "
        "the JAAS entry has the option tokenauth=\"true\". The brokers need delegation.token.secret.key.",
    .grammar = &kTokenGrammar,
    .run = run_delegation_tokens,
};

}  // namespace cordwood::cli
