#include "security/sasl/jaas.h"

#include <fmt/format.h>

#include <utility>

#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "security/sasl/jaas_tokenizer.h"

namespace cordwood::security {
namespace {

class JaasParser {
 public:
  JaasParser(std::string_view text, JaasSyntax syntax, JaasProperties properties)
      : tokenizer_(text, syntax), syntax_(syntax), properties_(std::move(properties)), token_(tokenizer_.next()) {}

  Result<std::vector<JaasEntry>> parse_line() {
    std::vector<JaasEntry> entries;
    do {
      entries.push_back(TRY(parse_entry()));
    } while (token_.kind != JaasToken::Kind::end);
    return entries;
  }

  Result<JaasFile> parse_file() {
    JaasFile file;
    while (token_.kind != JaasToken::Kind::end) {
      if (token_.is_text() && file.contains(token_.text))
        return error_at(token_, "a section with this name is repeated");
      std::vector<JaasEntry>& entries = file[TRY(take_text("the name of a section, such as KafkaServer"))];
      TRY(take_symbol("{", "'{' after the name of the section"));
      while (!token_.is_symbol("}")) {
        if (!token_.is_text()) return expected("the class of a login module, or '};' to end the section");
        entries.push_back(TRY(parse_entry()));
      }
      advance();
      TRY(take_symbol(";", "';' after '}'"));
    }
    return file;
  }

 private:
  Result<JaasEntry> parse_entry() {
    JaasEntry entry;
    entry.line = token_.line;
    entry.module = TRY(take_text("the class of a login module"));
    const std::string flag = to_ascii_lower(token_.text);
    if (flag != "required" && flag != "requisite" && flag != "sufficient" && flag != "optional") {
      return expected("required, requisite, sufficient or optional after the class of the login module");
    }
    advance();
    while (!token_.is_symbol(";")) {
      std::string key = TRY(take_text("the name of an option, or ';' after the last option"));
      TRY(take_symbol("=", "'=' after the name of an option (put a name or value with special characters in quotes)"));
      const JaasToken value = token_;
      TRY(take_text("a value in double quotes"));
      entry.options.insert_or_assign(std::move(key), syntax_ == JaasSyntax::file ? TRY(expand(value)) : value.text);
    }
    advance();
    return entry;
  }

  // Replaces each ${NAME}. Like Java, it keeps "${{...}}" and a "${" that is never closed.
  Result<std::string> expand(const JaasToken& value) {
    std::string result;
    std::string_view rest = value.text;
    for (std::size_t open = rest.find("${"); open != std::string_view::npos; open = rest.find("${")) {
      const bool is_literal = rest.substr(open).starts_with("${{");
      const std::size_t close = rest.find(is_literal ? "}}" : "}", open);
      if (close == std::string_view::npos) break;
      result += rest.substr(0, is_literal ? close + 1 : open);
      if (!is_literal) result += TRY(property(rest.substr(open + 2, close - open - 2), value));
      rest.remove_prefix(close + 1);
    }
    return result.append(rest);
  }

  Result<std::string> property(std::string_view name, const JaasToken& value) {
    if (name == "/") return std::string("/");
    std::optional<std::string> found = properties_ ? properties_(name) : std::nullopt;
    if (!found) return error_at(value, "the value refers to a property with ${...}, and that property is not set");
    expanded_bytes_ += found->size();
    if (expanded_bytes_ > kMaxJaasBytes) return error_at(value, "the values are too large after replacing ${...}");
    return std::move(*found);
  }

  void advance() { token_ = tokenizer_.next(); }

  Result<std::string> take_text(std::string_view description) {
    if (!token_.is_text()) return expected(description);
    std::string text = std::move(token_.text);
    advance();
    return text;
  }

  Result<void> take_symbol(std::string_view symbol, std::string_view description) {
    if (!token_.is_symbol(symbol)) return expected(description);
    advance();
    return {};
  }

  Error expected(std::string_view description) const {
    if (const auto& unclosed = tokenizer_.first_unclosed_string()) {
      return error_at(*unclosed, "the quote that starts here is not closed on its line");
    }
    std::string_view hint;
    if (token_.kind == JaasToken::Kind::end) {
      hint = syntax_ == JaasSyntax::file
                 ? ", but the file ends"
                 : ", but the value ends. To continue it on the next line, end the line with a backslash";
    } else if (token_.kind == JaasToken::Kind::symbol && starts_with_typographic_quote(token_.text)) {
      hint = ". Replace the typographic quotes with straight ones";
    } else if (token_.is_symbol("#")) {
      hint = ". A comment starts with //";
    }
    return error_at(token_, fmt::format("expected {}{}", description, hint));
  }

  Error error_at(const JaasToken& token, std::string_view why) const {
    if (syntax_ == JaasSyntax::line && token.line == 1) {
      return {Errc::invalid, fmt::format("character {} of the value: {}", token.column, why)};
    }
    return {Errc::invalid, fmt::format("line {}, column {}: {}", token.line, token.column, why)};
  }

  JaasTokenizer tokenizer_;
  JaasSyntax syntax_;
  JaasProperties properties_;
  JaasToken token_;
  std::size_t expanded_bytes_ = 0;
};

Result<void> check_jaas_size(std::string_view text) {
  if (text.size() <= kMaxJaasBytes) return {};
  return Error{Errc::invalid, fmt::format("line 1: the configuration is larger than {} MiB", kMaxJaasBytes >> 20)};
}

}  // namespace

std::optional<std::string_view> JaasEntry::option(std::string_view key) const {
  const auto found = options.find(key);
  if (found == options.end()) return std::nullopt;
  return found->second;
}

Error JaasEntry::error(std::string_view why, Errc code) const {
  return {code, fmt::format("{}: {}", origin, why)};
}

Result<std::vector<JaasEntry>> parse_jaas_line(std::string_view text) {
  TRY(check_jaas_size(text));
  return JaasParser(text, JaasSyntax::line, {}).parse_line();
}

Result<JaasFile> parse_jaas_file(std::string_view bytes, const JaasProperties& properties) {
  TRY(check_jaas_size(bytes));
  const std::string text = TRY(decode_text(bytes));
  return JaasParser(text, JaasSyntax::file, properties).parse_file();
}

}  // namespace cordwood::security
