#include "datadir/regular_expression.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include "base/text/utf8.h"

namespace cordwood::offline {
namespace {

// Whether the expression contains an escape from \x80 to \xff. A code point is written \x{e4} instead.
bool names_high_byte(std::string_view expression) {
  for (std::size_t i = 0; i + 2 < expression.size(); ++i) {
    if (expression[i] != '\\') continue;
    ++i;
    if (expression[i] == 'x' && std::string_view("89abcdefABCDEF").contains(expression[i + 1])) return true;
  }
  return false;
}

std::shared_ptr<const re2::RE2> compile_expression(std::string_view text, RegularExpression::Unit unit) {
  re2::RE2::Options options(unit == RegularExpression::Unit::bytes ? re2::RE2::Latin1 : re2::RE2::DefaultOptions);
  options.set_log_errors(false);
  options.set_max_mem(RegularExpression::kMemory.value);
  return std::make_shared<const re2::RE2>(re2::StringPiece(text.data(), text.size()), options);
}

}  // namespace

Result<RegularExpression> RegularExpression::parse(std::string_view text, Unit unit) {
  constexpr std::string_view kSpecial = "\\^$.|?*+()[]{}";
  if (!is_utf8(text) || names_high_byte(text)) unit = Unit::bytes;
  RegularExpression expression;
  auto compiled = compile_expression(text, unit);
  if (!compiled->ok()) {
    bool too_large = compiled->error_code() == re2::RE2::ErrorPatternTooLarge;
    return Error{too_large ? Errc::limit : Errc::invalid, fmt::format("regular expression '{}': {}", text, compiled->error())};
  }
  expression.compiled_ = std::move(compiled);
  if (text.find_first_of(kSpecial) == std::string_view::npos) expression.literal_ = text;
  if (unit == Unit::characters && expression.literal_.empty() && is_ascii(text) && !text.contains("\\x{")) {
    auto for_binary = compile_expression(text, Unit::bytes);
    if (for_binary->ok()) expression.for_binary_ = std::move(for_binary);
  }
  return expression;
}

bool RegularExpression::found_in(BytesView bytes) const {
  std::string_view text = as_text(bytes);
  const re2::StringPiece input(text.data(), text.size());
  if (re2::RE2::PartialMatch(input, *compiled_)) return true;
  return for_binary_ && !is_utf8(text) && re2::RE2::PartialMatch(input, *for_binary_);
}

}  // namespace cordwood::offline
