#include "cli/support/regex_check.h"

#include <re2/re2.h>

#include "base/text/utf8.h"
#include "command/java_text.h"

namespace cordwood::cli {
namespace {

// RE2/J 1.8's text for each syntax error.
std::optional<std::string> re2j_error_text(re2::RE2::ErrorCode code) {
  using re2::RE2;
  switch (code) {
    case RE2::NoError:
    case RE2::ErrorPatternTooLarge:  // RE2/J has no size limit
      return std::nullopt;
    case RE2::ErrorBadEscape:
    case RE2::ErrorBadUTF8:  // the input is valid UTF-8, but RE2 reports a final "\x{" this way
      return "invalid escape sequence";
    case RE2::ErrorBadCharClass:
    case RE2::ErrorBadCharRange:
      return "invalid character class range";
    case RE2::ErrorMissingBracket:
      return "missing closing ]";
    case RE2::ErrorMissingParen:
      return "missing closing )";
    case RE2::ErrorTrailingBackslash:
      return "trailing backslash at end of expression";
    case RE2::ErrorRepeatArgument:
      return "missing argument to repetition operator";
    case RE2::ErrorRepeatSize:
      return "invalid repeat count";
    case RE2::ErrorRepeatOp:
      return "invalid nested repetition operator";
    case RE2::ErrorBadPerlOp:
      return "invalid or unsupported Perl syntax";
    case RE2::ErrorBadNamedCapture:
      return "invalid named capture";
    default:  // RE2/J reports an unexpected ')' this way too
      return "regexp/syntax: internal error";
  }
}

// Whether {n}, {n,} or {n,m} is a valid repeat count by itself.
bool is_valid_repeat_count(const std::string& count) {
  return re2::RE2("x" + count, re2::RE2::Quiet).ok();
}

// Rewrites the constructs on which RE2 and RE2/J disagree. The result matches other texts, but it has the same
// syntax errors.
std::string to_re2_syntax(std::string_view regex) {
  const re2::RE2 next_token(R"((?s)(\\x\{[^}]*\}|\\.|\(\?<|\{(?:0|[1-9]\d*)(?:,(?:0|[1-9]\d*)?)?\}|.))");
  re2::StringPiece rest(regex.data(), regex.size());
  std::string rewritten;
  bool follows_literal_brace = false;
  for (std::string token; re2::RE2::Consume(&rest, next_token, &token);) {
    const bool is_count = token.size() > 1 && token.front() == '{';
    // RE2/J counts a literal '{' as a repetition operator, so it rejects a real one that follows.
    if (follows_literal_brace && (is_count || token == "*" || token == "+" || token == "?")) rewritten += "{1}?";
    follows_literal_brace = token == "{";

    if (token == "(?<") {
      token = "(?P<";
    } else if (token == "\\C") {
      token = "\\8";  // RE2/J does not have the escape for "any byte", so use one that neither library has
    } else if (token.size() > 2 && token.front() == '\\' && token[1] != 'x') {
      token.erase(0, 1);  // RE2 rejects a backslash before a character that is not ASCII
    } else if (is_count && is_valid_repeat_count(token)) {
      token = "{1}";  // RE2 limits the product of nested counts, while RE2/J limits each count
    }
    rewritten += token;
  }
  // RE2 recognizes a named group only if something follows the '<'.
  if (rewritten.ends_with("(?P<")) rewritten += 'x';
  return rewritten;
}

}  // namespace

std::optional<std::string> regex_mistake(std::string_view regex) {
  const re2::RE2 compiled(to_re2_syntax(repaired_utf8(regex)), re2::RE2::Quiet);
  if (auto error = re2j_error_text(compiled.error_code())) return error;
  // Unlike RE2/J, RE2 allows any letter in the name of a group, and allows two groups to have the same name.
  for (const auto& [name, index] : compiled.NamedCapturingGroups()) {
    if (!is_ascii(name)) return re2j_error_text(re2::RE2::ErrorBadNamedCapture);
  }
  if (compiled.NamedCapturingGroups().size() < compiled.CapturingGroupNames().size()) {
    return "duplicate capture group name";
  }
  return std::nullopt;
}

}  // namespace cordwood::cli
