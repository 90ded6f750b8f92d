#include "security/tls/principal/java_pattern.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/text/log_escape.h"
#include "base/text/strings.h"
#include "base/text/utf8.h"

namespace cordwood::security {
namespace {

// Java's \p{Name} for these ASCII classes is RE2's [:name:].
constexpr std::array<std::string_view, 13> kJavaPosixClasses = {"Lower", "Upper",  "ASCII", "Alpha", "Digit",
                                                                "Alnum", "Punct",  "Graph", "Print", "Blank",
                                                                "Cntrl", "XDigit", "Space"};

constexpr std::string_view kPatternDigits = "0123456789";

constexpr bool is_pattern_digit(char c) {
  return kPatternDigits.contains(c);
}

Error unsupported_in_pattern(std::string_view feature) {
  return {Errc::invalid, fmt::format("{} are not supported", feature)};
}

// Rewrites the constructs that RE2 spells differently, and rejects those that it would read with another meaning.
class JavaPatternTranslator {
 public:
  explicit JavaPatternTranslator(std::string_view regex) : rest_(regex) {}

  Result<std::string> translate() && {
    while (!rest_.empty()) {
      if (rest_.front() == '\\') {
        TRY(escape());
      } else if (is_in_class_) {
        TRY(class_member());
      } else if (rest_.front() == '(') {
        TRY(open_group());
      } else {
        TRY(plain_character());
      }
    }
    return std::move(out_);
  }

 private:
  void replace(std::size_t size, std::string_view text) {
    out_ += text;
    rest_.remove_prefix(std::min(size, rest_.size()));
  }
  void copy(std::size_t size) { replace(size, rest_.substr(0, size)); }
  void replace_with_class(std::size_t size, std::string_view members) {
    replace(size, is_in_class_ ? std::string(members) : fmt::format("[{}]", members));
  }

  Result<void> escape() {
    const char letter = rest_.size() > 1 ? rest_[1] : '\0';
    if ((is_pattern_digit(letter) && letter != '0') || letter == 'k') return unsupported_in_pattern("backreferences");
    if (letter == 'C' || letter == 'v') return unsupported_in_pattern(fmt::format("escapes like \\{}", letter));
    if (letter == 'Q') {
      const std::string_view quoted = rest_.substr(2, rest_.find("\\E", 2) - 2);
      replace(quoted.size() + 4, re2::RE2::QuoteMeta(re2::StringPiece(quoted.data(), quoted.size())));
    } else if (letter == 'u' && rest_.size() >= 6) {
      replace(6, fmt::format("\\x{{{}}}", rest_.substr(2, 4)));
    } else if (letter == 'h') {
      replace_with_class(2, R"(\t\p{Zs}\x{180e})");
    } else if (letter == 's' || letter == 'S') {
      replace_with_class(2, letter == 's' ? "[:space:]" : "[:^space:]");
    } else if ((letter == 'p' || letter == 'P') && rest_.substr(2).starts_with('{')) {
      const std::string_view name = rest_.substr(3, rest_.find('}') - 3);
      if (std::ranges::count(kJavaPosixClasses, name) > 0) {
        replace_with_class(name.size() + 4, fmt::format("[:{}{}:]", letter == 'P' ? "^" : "", to_ascii_lower(name)));
      } else {
        replace(name.size() + 4, fmt::format("\\{}{{{}}}", letter, name.substr(name.starts_with("Is") ? 2 : 0)));
      }
    } else {
      copy(2);
    }
    return {};
  }

  Result<void> class_member() {
    if (rest_.front() == '[' || rest_.starts_with("&&")) {
      return unsupported_in_pattern("nested and intersected character classes");
    }
    is_in_class_ = rest_.front() != ']';
    copy(1);
    return {};
  }

  Result<void> open_group() {
    for (const std::string_view start : {"(?=", "(?!", "(?<=", "(?<!"}) {
      if (rest_.starts_with(start)) return unsupported_in_pattern("lookaheads and lookbehinds");
    }
    if (rest_.starts_with("(?>")) return unsupported_in_pattern("atomic groups");
    if (rest_.starts_with("(?<")) {
      replace(3, "(?P<");
    } else {
      const std::string_view flags = rest_.starts_with("(?") ? rest_.substr(2, rest_.find_first_of(":)") - 2) : "";
      if (flags.find_first_not_of("ims-") != std::string_view::npos) {
        return unsupported_in_pattern("flags other than i, m and s");
      }
      has_dotall_flag_ = has_dotall_flag_ || flags.contains('s');
      copy(1);
    }
    return {};
  }

  Result<void> plain_character() {
    if (rest_.starts_with("*+") || rest_.starts_with("++") || rest_.starts_with("?+")) {
      return unsupported_in_pattern("possessive quantifiers");
    }
    if (rest_.front() == '[') {
      is_in_class_ = true;
      copy(rest_.starts_with("[^") ? 2 : 1);
      if (rest_.starts_with(']')) copy(1);
    } else if (rest_.front() == '.' && !has_dotall_flag_) {
      replace(1, R"([^\n\r\x{85}\x{2028}\x{2029}])");
    } else {
      copy(1);
    }
    return {};
  }

  std::string_view rest_;
  std::string out_;
  bool is_in_class_ = false;
  bool has_dotall_flag_ = false;
};

}  // namespace

JavaPattern::JavaPattern(std::shared_ptr<const re2::RE2> compiled) : compiled_(std::move(compiled)) {}

Result<JavaPattern> JavaPattern::compile(std::string_view regex) {
  const std::string translated = TRY(JavaPatternTranslator(regex).translate());
  auto compiled = std::make_shared<const re2::RE2>(translated, re2::RE2::Quiet);
  if (compiled->ok()) return JavaPattern(std::move(compiled));
  // After the colon comes a part of the translation, which the user has not written.
  return Error{Errc::invalid, escape_for_log(compiled->error().substr(0, compiled->error().find(": ")))};
}

Result<JavaPattern::Replacement> JavaPattern::parse_replacement(std::string_view text) const {
  const auto groups = static_cast<std::size_t>(compiled_->NumberOfCapturingGroups());
  Replacement pieces(1);
  const auto add_group = [&](std::size_t group) {
    pieces.back().group = group;
    pieces.emplace_back();
  };
  for (std::size_t at = 0; at < text.size();) {
    const char c = text[at++];
    if (c != '$') {
      pieces.back().text += c == '\\' && at < text.size() ? text[at++] : c;
    } else if (text.substr(at).starts_with('{')) {
      const std::size_t end = text.find('}', at);
      const auto named = compiled_->NamedCapturingGroups().find(std::string(text.substr(at + 1, end - at - 1)));
      if (end == std::string_view::npos || named == compiled_->NamedCapturingGroups().end()) {
        return Error{Errc::invalid, "the replacement names a group that the pattern does not have"};
      }
      add_group(static_cast<std::size_t>(named->second));
      at = end + 1;
    } else if (at == text.size() || !is_pattern_digit(text[at])) {
      return Error{Errc::invalid, "a $ in the replacement needs a group number after it, or a backslash before it"};
    } else if (const auto digit = [&] { return kPatternDigits.find(text[at]); }; digit() <= groups) {
      // Java takes as many digits as still give the number of a group.
      std::size_t group = 0;
      for (; at < text.size() && is_pattern_digit(text[at]) && group * 10 + digit() <= groups; ++at) {
        group = group * 10 + digit();
      }
      add_group(group);
    } else if (groups == 0) {
      return Error{Errc::invalid, "the replacement refers to a group, but the pattern has none"};
    } else {
      pieces.back().text += '$';
    }
  }
  return pieces;
}

bool JavaPattern::matches(std::string_view text) const {
  return re2::RE2::FullMatch(re2::StringPiece(text.data(), text.size()), *compiled_);
}

std::string JavaPattern::replace_all(std::string_view text, const Replacement& replacement) const {
  // An empty view may have a null pointer, which RE2 also uses for a group that has not matched.
  const re2::StringPiece whole(text.empty() ? "" : text.data(), text.size());
  std::vector<re2::StringPiece> groups(static_cast<std::size_t>(compiled_->NumberOfCapturingGroups()) + 1);
  std::string result;
  std::size_t copied = 0;
  std::size_t from = 0;
  while (from <= text.size() && compiled_->Match(whole, from, text.size(), re2::RE2::UNANCHORED, groups.data(),
                                                 static_cast<int>(groups.size()))) {
    const auto start = static_cast<std::size_t>(groups.front().data() - whole.data());
    result += text.substr(copied, start - copied);
    for (const Piece& piece : replacement) {
      result += piece.text;
      if (piece.group) result += std::string_view(groups.at(*piece.group).data(), groups.at(*piece.group).size());
    }
    copied = start + groups.front().size();
    // Unlike RE2's GlobalReplace(), Java also replaces an empty match that directly follows another match.
    from = copied + (copied == start ? std::max<std::size_t>(utf8_character_size(text.substr(copied)), 1) : 0);
  }
  result += text.substr(copied);
  return result;
}

}  // namespace cordwood::security
