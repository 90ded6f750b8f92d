// Splits a JAAS configuration into tokens, by the rules of java.io.StreamTokenizer as Java and Kafka set it up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cordwood::security {

// A file may have '*' in words, and sasl.jaas.config may have strings in single quotes.
enum class JaasSyntax : std::uint8_t { line, file };

struct JaasToken {
  enum class Kind : std::uint8_t {
    word,
    string,  // `text` is without quotes and escapes
    symbol,  // `text` is one character that starts no other token
    end,
  };
  Kind kind = Kind::end;
  std::string text;
  std::size_t line = 1;
  std::size_t column = 1;  // in bytes

  bool is_text() const { return kind == Kind::word || kind == Kind::string; }
  bool is_symbol(std::string_view symbol) const { return kind == Kind::symbol && text == symbol; }
};

class JaasTokenizer {
 public:
  // `text` must outlive the tokenizer.
  JaasTokenizer(std::string_view text, JaasSyntax syntax) : text_(text), syntax_(syntax) {}

  JaasToken next();

  // The first string so far that ended with its line instead of a quote. Java accepts such a string, but it is the
  // likely cause of any error after it.
  const std::optional<JaasToken>& first_unclosed_string() const { return first_unclosed_string_; }

 private:
  std::string_view rest() const { return text_.substr(position_); }
  void advance(std::size_t bytes);
  void skip_blanks_and_comments();
  bool starts_word() const;
  bool continues_word() const;
  void read_string(JaasToken& token);
  void read_escape(std::string& into);

  std::string_view text_;
  JaasSyntax syntax_;
  std::size_t position_ = 0;
  std::size_t line_ = 1;
  std::size_t line_start_ = 0;
  std::optional<JaasToken> first_unclosed_string_;
};

// Whether `text` starts with one of the curved quotes that word processors put in place of straight ones.
bool starts_with_typographic_quote(std::string_view text);

}  // namespace cordwood::security
