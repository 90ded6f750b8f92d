#include "security/java_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/text/log_escape.h"
#include "base/text/properties.h"
#include "base/text/strings.h"
#include "io/file_system.h"

namespace cordwood::security {
namespace {

constexpr std::string_view kJavaBlanks = " \t\n\r\f\v";
constexpr std::string_view kJavaOptionsFileKey = "-D@file";
constexpr std::string_view kSecurityPropertiesKey = "-Djava.security.properties";
constexpr std::string_view kBrokerOnlyVariable = "EXTRA_ARGS";

// The one that wins comes first. Java reads those with JAVA in their name itself, and Kafka's scripts pass the others.
constexpr std::array<std::string_view, 10> kJavaVariableNames = {
    "_JAVA_OPTIONS",     kBrokerOnlyVariable,          "KAFKA_OPTS",      "KAFKA_LOG4J_OPTS", "KAFKA_JMX_OPTS",
    "KAFKA_GC_LOG_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_HEAP_OPTS", "JDK_JAVA_OPTIONS", "JAVA_TOOL_OPTIONS"};

bool is_java_quote(char c) {
  return c == '"' || c == '\'';
}

// Java removes quotes anywhere in a word, and keeps the blanks between them.
std::vector<std::string> split_as_jvm(std::string_view text) {
  std::vector<std::string> words(1);
  char quote = 0;
  for (const char c : text) {
    if (quote == 0 ? is_java_quote(c) : c == quote) {
      quote = quote == 0 ? c : '\0';
    } else if (quote == 0 && kJavaBlanks.contains(c)) {
      words.emplace_back();
    } else {
      words.back() += c;
    }
  }
  return words;
}

// Returns the position of the quote that closes the one at `open` and ends a word, or npos.
std::size_t find_closing_quote(std::string_view text, std::size_t open) {
  if (open >= text.size() || !is_java_quote(text[open])) return std::string_view::npos;
  for (std::size_t at = open + 1; at < text.size(); ++at) {
    if (text[at] == text[open] && (at + 1 == text.size() || kJavaBlanks.contains(text[at + 1]))) return at;
  }
  return std::string_view::npos;
}

// Kafka's scripts split at blanks and keep quotes, so a password may contain one. Quotes around a value or around whole
// options were meant for a shell, and must not hide an option.
std::vector<std::string> split_as_script(std::string text) {
  std::vector<std::string> words;
  for (std::size_t start = 0; (start = text.find_first_not_of(kJavaBlanks, start)) != std::string::npos;) {
    if (is_java_quote(text[start])) {
      const std::size_t close = find_closing_quote(text, start);
      if (close != std::string::npos) text[close] = ' ';
      ++start;
      continue;
    }
    const std::size_t end = std::min(text.find_first_of(kJavaBlanks, start), text.size());
    const std::size_t equals = text.find('=', start);
    const std::size_t close = equals < end ? find_closing_quote(text, equals + 1) : std::string::npos;
    if (close == std::string::npos) {
      words.push_back(text.substr(start, end - start));
      start = end;
    } else {
      words.push_back(text.substr(start, equals + 1 - start) + text.substr(equals + 2, close - equals - 2));
      start = close + 1;
    }
  }
  return words;
}

void add_java_option(Settings& settings, const std::string& word, const std::string& variable) {
  if (word.starts_with('@') || word.starts_with("-XX:VMOptionsFile=")) {
    return settings.set(std::string(kJavaOptionsFileKey), variable);
  }
  if (!word.starts_with(kJavaOptionPrefix)) return;
  const std::size_t equals = word.find('=');
  const std::string key = word.substr(0, equals);
  const std::string value = equals == std::string::npos ? "" : word.substr(equals + 1);
  if (settings.find(key)) return;
  settings.set(key, value, variable);

  constexpr std::array<std::string_view, 4> kKafkaPrefixes = {"ssl.", "sasl.", "security.", "listener."};
  const std::string name = key.substr(kJavaOptionPrefix.size());
  const auto is_prefix = [&name](std::string_view prefix) { return name.starts_with(prefix); };
  if (equals == std::string::npos || settings.find(name) || std::ranges::any_of(kKafkaPrefixes, is_prefix)) return;
  settings.set(name, value, variable);
}

}  // namespace

JavaVariables find_java_variables(JavaProgram program,
                                  const std::function<std::optional<std::string>(std::string_view name)>& variable) {
  JavaVariables found;
  for (const std::string_view name : kJavaVariableNames) {
    if (name == kBrokerOnlyVariable && program != JavaProgram::broker) continue;
    if (std::optional<std::string> value = variable(name)) found.emplace(name, *std::move(value));
  }
  return found;
}

bool has_security_options(std::string_view name, std::string_view value) {
  constexpr std::array<std::string_view, 9> kStarts = {"-Djava.security.auth.login.config=",
                                                       kSecurityPropertiesKey,
                                                       "-Dorg.apache.kafka.",
                                                       "-Djavax.net.ssl.trustStore",
                                                       "-Djdk.tls.",
                                                       "-Djdk.certpath.",
                                                       "-Dhttp.",
                                                       "-Dhttps.",
                                                       "-DproxyHost"};
  return std::ranges::count(kJavaVariableNames, name) > 0 &&
         std::ranges::any_of(kStarts, [value](std::string_view start) { return value.contains(start); });
}

void add_java_variables(Settings& settings, const JavaVariables& variables) {
  for (const std::string_view name : kJavaVariableNames) {
    const auto found = variables.find(std::string(name));
    if (found == variables.end()) continue;
    std::vector<std::string> words =
        name.contains("JAVA") ? split_as_jvm(found->second) : split_as_script(found->second);
    std::ranges::reverse(words);  // Java takes the last value of a property.
    for (const std::string& word : words) add_java_option(settings, word, found->first);
  }
}

Result<Settings> read_java_security_properties(const Settings& settings, io::FileSystem& fs) {
  if (const auto variable = settings.find(kJavaOptionsFileKey)) {
    return Error{Errc::unsupported, fmt::format("{} names a file of JVM options, which could ask for protection and "
                                                "which Cordwood does not read; put its -D options into the variable",
                                                *variable)};
  }
  Settings properties = settings.starting_with(kJavaOptionPrefix).with_prefix(kJavaOptionPrefix);
  std::string path = settings.text(kSecurityPropertiesKey);
  for (const std::string_view prefix : {"=", "file://", "file:"}) {
    if (path.starts_with(prefix)) path.erase(0, prefix.size());
  }
  if (path.empty()) return properties;
  const Result<ByteVector> bytes = io::read_file(fs, path, ByteCount{MiB});
  if (!bytes) {
    return settings.error(kSecurityPropertiesKey, "cannot read the file: " + escape_for_log(bytes.error().message()));
  }
  const Result<std::vector<Property>> lines = read_properties(as_text(*bytes));
  if (!lines) {
    return settings.error(kSecurityPropertiesKey, escape_for_log(fmt::format("{}: {}", path, lines.error().what)));
  }
  for (const Property& line : *lines) {
    properties.set(line.key, line.value, fmt::format("{} line {}", escape_for_log(path), line.line));
    if (line.key == "include") {
      return properties.error(line.key, "Cordwood does not read included files; copy their lines", Errc::unsupported);
    }
  }
  return properties;
}

}  // namespace cordwood::security
