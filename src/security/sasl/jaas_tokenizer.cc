#include "security/sasl/jaas_tokenizer.h"

#include <algorithm>
#include <array>

#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "base/text/utf8.h"

namespace cordwood::security {
namespace {

bool starts_with_octal_digit(std::string_view text) {
  return !text.empty() && text.front() >= '0' && text.front() <= '7';
}

}  // namespace

bool starts_with_typographic_quote(std::string_view text) {
  constexpr std::array<std::string_view, 6> kQuotes = {"\u2018", "\u2019", "\u201C", "\u201D", "\u201E", "\u00AB"};
  return std::ranges::any_of(kQuotes, [text](std::string_view quote) { return text.starts_with(quote); });
}

void JaasTokenizer::advance(std::size_t bytes) {
  const std::size_t end = position_ + std::min(bytes, text_.size() - position_);
  for (; position_ < end; ++position_) {
    if (text_[position_] != '\n') continue;
    ++line_;
    line_start_ = position_ + 1;
  }
}

void JaasTokenizer::skip_blanks_and_comments() {
  while (!rest().empty()) {
    if (static_cast<unsigned char>(rest().front()) <= ' ') {
      advance(1);
    } else if (const std::size_t blank = leading_blank_size(rest()); blank > 0) {
      advance(blank);
    } else if (rest().starts_with("/*")) {
      const std::size_t close = rest().find("*/", 2);
      advance(close == std::string_view::npos ? close : close + 2);
    } else if (rest().starts_with('/')) {  // in Java, a single slash also starts a comment
      advance(rest().find_first_of("\r\n"));
    } else {
      return;
    }
  }
}

bool JaasTokenizer::starts_word() const {
  if (rest().empty()) return false;
  const char c = ascii_lower(rest().front());
  if (static_cast<unsigned char>(c) >= 0x80) {
    return leading_blank_size(rest()) == 0 && !starts_with_typographic_quote(rest());
  }
  return (c >= 'a' && c <= 'z') || c == '_' || c == '$' || (c == '*' && syntax_ == JaasSyntax::file);
}

bool JaasTokenizer::continues_word() const {
  if (rest().empty()) return false;
  const char c = rest().front();
  return (c >= '0' && c <= '9') || c == '.' || c == '-' || starts_word();
}

void JaasTokenizer::read_escape(std::string& into) {
  if (rest().empty()) return;
  if (starts_with_octal_digit(rest())) {
    const int max_digits = rest().front() <= '3' ? 3 : 2;
    std::uint32_t code_point = 0;
    for (int digits = 0; digits < max_digits && starts_with_octal_digit(rest()); ++digits) {
      code_point = code_point * 8 + static_cast<std::uint32_t>(rest().front() - '0');
      advance(1);
    }
    return append_code_point(into, code_point);
  }
  constexpr std::string_view kLetters = "abfnrtv";
  constexpr std::string_view kControls = "\a\b\f\n\r\t\v";
  const std::size_t index = kLetters.find(rest().front());
  into += index == std::string_view::npos ? rest().front() : kControls[index];
  advance(1);
}

void JaasTokenizer::read_string(JaasToken& token) {
  const char quote = rest().front();
  advance(1);
  while (!rest().empty() && rest().front() != '\n' && rest().front() != '\r') {
    const char c = rest().front();
    advance(1);
    if (c == quote) return;
    if (c == '\\') {
      read_escape(token.text);
    } else {
      token.text += c;
    }
  }
  if (!first_unclosed_string_) first_unclosed_string_ = token;
}

JaasToken JaasTokenizer::next() {
  skip_blanks_and_comments();
  JaasToken token{.line = line_, .column = position_ - line_start_ + 1};
  if (rest().empty()) return token;
  if (rest().starts_with('"') || (rest().starts_with('\'') && syntax_ == JaasSyntax::line)) {
    token.kind = JaasToken::Kind::string;
    read_string(token);
    return token;
  }
  token.kind = starts_word() ? JaasToken::Kind::word : JaasToken::Kind::symbol;
  const std::size_t start = position_;
  do {
    advance(std::max<std::size_t>(utf8_character_size(rest()), 1));
  } while (token.kind == JaasToken::Kind::word && continues_word());
  token.text = text_.substr(start, position_ - start);
  return token;
}

}  // namespace cordwood::security
