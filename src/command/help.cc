#include "command/help.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text/strings.h"

namespace cordwood::cli {
namespace {

std::string usage_line(const Command& command) {
  const Grammar& grammar = *command.grammar;
  std::string line = fmt::format("usage: cordwood {}", command.name);
  if (!grammar.usage.empty()) return line + fmt::format(" {}\n", grammar.usage);
  if (!grammar.subcommands.empty()) line += " COMMAND";
  if (!grammar.options.empty()) line += " [OPTIONS]";
  for (const Positional& positional : grammar.positionals) {
    std::string name(positional.name);
    if (positional.repeatable) name += "...";
    line += positional.required ? " " + name : fmt::format(" [{}]", name);
  }
  return line + "\n";
}

// Breaks one paragraph at spaces. Lines after the first are indented, and a paragraph that fits is unchanged.
std::string fill_paragraph(std::string_view text, std::size_t indent, std::size_t columns) {
  constexpr std::size_t kMinWidth = 30;
  const std::size_t width = std::max(columns > indent ? columns - indent : 0, kMinWidth);
  std::string filled;
  while (text.size() > width) {
    std::size_t space = text.rfind(' ', width);
    if (space == std::string_view::npos) space = text.find(' ');
    if (space == std::string_view::npos) break;
    filled += fmt::format("{}\n{:{}}", text.substr(0, space), "", indent);
    text.remove_prefix(space + 1);
  }
  return fmt::format("{}{}\n", filled, text);
}

}  // namespace

std::string help_row(std::string_view name, std::size_t name_width, std::string_view text, std::size_t columns) {
  constexpr std::size_t kMargins = 4;
  return fmt::format("  {:<{}}  {}", name, name_width, fill_paragraph(text, name_width + kMargins, columns));
}

std::string help_text(const Command& command, std::size_t columns) {
  const Grammar& grammar = *command.grammar;
  std::string text = fmt::format("{}: {}\n\n{}", command.name, command.summary, usage_line(command));
  if (!command.kafka_name.empty()) text += fmt::format("       {} ... (Apache Kafka's name)\n", command.kafka_name);
  if (!grammar.subcommands.empty()) {
    text += "\ncommands:\n";
    for (const Grammar::Sub& sub : grammar.subcommands) text += help_row(sub.name, 20, sub.summary, columns);
  }
  if (!grammar.positionals.empty()) {
    text += "\n";
    std::size_t width = 10;
    for (const Positional& each : grammar.positionals) width = std::max(width, each.name.size());
    for (const Positional& each : grammar.positionals) text += help_row(each.name, width, each.help, columns);
  }
  if (!grammar.options.empty()) text += "\noptions:\n" + option_table(grammar, columns);
  if (command.details.empty()) return text;
  text += "\n";
  for (const std::string_view paragraph : split_at(command.details, '\n')) {
    // An indented line is an example or a table row, which must stay in one piece.
    text += paragraph.starts_with(' ') ? fmt::format("{}\n", paragraph) : fill_paragraph(paragraph, 0, columns);
  }
  return text;
}

std::string option_suggestion(const Grammar& grammar, const ParseMistake& mistake) {
  if (mistake.kind != ParseMistake::Kind::unrecognized) return {};
  std::vector<std::string_view> names;
  for (const OptionSpec& option : grammar.options) names.push_back(option.name);
  const std::vector<std::string> near = nearest_names(mistake.option, names);
  return near.empty() ? "" : fmt::format("; did you mean --{}?", fmt::join(near, " or --"));
}

void complain(const Command& command, const ParseMistake& mistake, Session& session) {
  session.err.print("cordwood {}: {}{}\n", command.name, mistake.message, option_suggestion(*command.grammar, mistake));
  session.err.print("Run 'cordwood {} --help' for usage.\n", command.name);
}

void complain(const Command& command, const Error& error, Session& session) {
  session.err.print("cordwood {}: {}\n", command.name, error.message());
}

int run_own(const Command& command, const Words& words, Session& session, Result<int> (*body)(const Options&, Session&),
            int failure) {
  auto options = parse_options(*command.grammar, words);
  if (!options) {
    complain(command, options.error(), session);
    return failure;
  }
  if (command.grammar->find("help") != nullptr && options->has("help")) {
    session.out.write(help_text(command, session.out.columns()));
    return 0;
  }
  auto code = body(*options, session);
  if (!code) {
    complain(command, code.error(), session);
    return failure;
  }
  return *code;
}

}  // namespace cordwood::cli
