#include "cli/support/kafka_tool.h"

#include <fmt/format.h>

#include "cli/input/text_file.h"

namespace cordwood::cli {

int usage_and_exit_code(const Command& self, Session& session, std::string_view line) {
  session.err.print("{}\n{}", line, option_table(*self.grammar, session.err.columns()));
  return 1;
}

std::optional<int> help_or_version(const Command& self, const Options& options, Session& session, std::string_view help_line) {
  if (options.has("help")) {
    usage_and_exit_code(self, session, help_line);
    if (!self.details.empty()) session.err.print("\n{}\n", self.details);
    return 1;
  }
  if (!options.has("version")) return {};
  session.out.print("{}\n", kKafkaVersion);
  return 0;
}

std::optional<int> check_required(const Command& self, const Options& options, Session& session,
                                  std::initializer_list<std::string_view> required) {
  for (std::string_view name : required) {
    if (!options.has(name)) return usage_and_exit_code(self, session, fmt::format("Missing required argument \"[{}]\"", name));
  }
  return {};
}

std::optional<int> check_invalid(const Command& self, const Options& options, Session& session, std::string_view used,
                                 std::span<const std::string_view> invalid) {
  if (!options.has(used)) return {};
  for (std::string_view name : invalid) {
    if (options.has(name)) {
      return usage_and_exit_code(self, session, fmt::format("Option \"[{}]\" can't be used with option \"[{}]\"", used, name));
    }
  }
  return {};
}

JavaError terse_exception(std::string message) { return {"org.apache.kafka.tools.TerseException", std::move(message)}; }
JavaError admin_command_failed(std::string message) {
  return {"org.apache.kafka.tools.AdminCommandFailedException", std::move(message)};
}
JavaError admin_operation(std::string message) { return {"org.apache.kafka.tools.AdminOperationException", std::move(message)}; }

Tried<std::unique_ptr<AdminClient>> make_admin_client(Session& session, const Options& servers, const std::string& config_file) {
  if (const auto brokers = TRY(tried(servers.value("bootstrap-server")))) return make_admin_client(session, *brokers, config_file);
  const auto controllers = TRY(tried(servers.value("bootstrap-controller")));
  client::ClusterOptions defaults;
  defaults.endpoints = client::Endpoints::controllers;
  return make_admin_client(session, controllers.value_or(""), config_file, std::move(defaults));
}

JavaError client_not_created(const Error& mistake) {
  JavaError cause{"org.apache.kafka.common.config.ConfigException", mistake.what};
  // These are found while the configuration is read.
  if (mistake.what.starts_with("Configuration '") || mistake.what.starts_with("Invalid value ")) return cause;
  return with_cause({"org.apache.kafka.common.KafkaException", "Failed to create new KafkaAdminClient"}, std::move(cause));
}

Tried<std::unique_ptr<AdminClient>> make_admin_client(Session& session, std::string_view servers,
                                                      const std::string& config_file, client::ClusterOptions defaults) {
  Properties properties;
  if (!config_file.empty()) {
    auto read = read_properties_file(session, config_file);
    if (!read) return file_error(read.error(), config_file);
    properties = *std::move(read);
  }
  auto failed = [](const Error& error) { return client_not_created(error); };
  auto options = admin_options(std::move(properties), session, std::move(defaults));
  if (!options) return failed(options.error());
  auto bootstrap = bootstrap_servers(session, servers);
  if (!bootstrap) return failed(bootstrap.error());
  options->bootstrap = *std::move(bootstrap);
  auto client = std::make_unique<AdminClient>(session, *std::move(options));
  if (!client->cluster.resolvable()) {
    return failed(Error{Errc::invalid, "No resolvable bootstrap urls given in bootstrap.servers"});
  }
  return client;
}

int print_with_trace(Session& session, const JavaError& error) {
  if (is_input_error(error)) return print_input_error(session, error);
  session.err.print("{}\n{}\n", error.message, error.stack_trace());
  return 1;
}

void suggest_option(const Command& self, Session& session, const ParseMistake& mistake) {
  if (mistake.kind != ParseMistake::Kind::unrecognized || !session.err.is_terminal()) return;
  std::vector<std::string_view> names;
  for (const OptionSpec& option : self.grammar->options) names.push_back(option.name);
  std::vector<std::string> near = nearest_names(mistake.option, names);
  if (!near.empty()) session.err.print("did you mean --{}?\n", fmt::join(near, " or --"));
}

int print_parse_error(const Command& self, Session& session, const ParseMistake& mistake) {
  int code = print_with_trace(session, java_error(mistake));
  suggest_option(self, session, mistake);
  return code;
}

std::string joined(std::span<const std::int32_t> numbers, std::string_view separator) {
  return fmt::format("{}", fmt::join(numbers, separator));
}

}  // namespace cordwood::cli
