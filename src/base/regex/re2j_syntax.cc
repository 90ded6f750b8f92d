#include "base/regex/re2j_syntax.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "base/regex/re2_writer.h"
#include "base/text/utf8.h"

namespace cordwood {
namespace {

constexpr std::string_view kBadRegexEscape = "invalid escape sequence";
constexpr std::string_view kBadRegexClass = "invalid character class range";
constexpr std::string_view kBadRegexGroupName = "invalid named capture";

constexpr std::size_t kMaxRepeatCount = 1000;
// Shares of kMaxRegexSize. RE2 compiles a class into byte ranges of UTF-8, so a wide class takes more instructions.
constexpr std::size_t kWideClassSize = 5;
constexpr std::size_t kUnicodeClassSize = 500;

constexpr std::string_view kPosixClassNames =
    " alnum alpha ascii blank cntrl digit graph lower print punct space upper word xdigit ";
// RE2/J 1.8 has the tables of Unicode 6.0.
constexpr std::string_view kUnicodeClassNames =
    " Any C Cc Cf Co Cs L Ll Lm Lo Lt Lu M Mc Me Mn N Nd Nl No P Pc Pd Pe Pf Pi Po Ps S Sc Sk Sm So Z Zl Zp Zs Arabic "
    "Armenian Avestan Balinese Bamum Batak Bengali Bopomofo Brahmi Braille Buginese Buhid Canadian_Aboriginal Carian "
    "Cham Cherokee Common Coptic Cuneiform Cypriot Cyrillic Deseret Devanagari Egyptian_Hieroglyphs Ethiopic Georgian "
    "Glagolitic Gothic Greek Gujarati Gurmukhi Han Hangul Hanunoo Hebrew Hiragana Imperial_Aramaic Inherited "
    "Inscriptional_Pahlavi Inscriptional_Parthian Javanese Kaithi Kannada Katakana Kayah_Li Kharoshthi Khmer Lao Latin "
    "Lepcha Limbu Linear_B Lisu Lycian Lydian Malayalam Mandaic Meetei_Mayek Mongolian Myanmar New_Tai_Lue Nko Ogham "
    "Ol_Chiki Old_Italic Old_Persian Old_South_Arabian Old_Turkic Oriya Osmanya Phags_Pa Phoenician Rejang Runic "
    "Samaritan Saurashtra Shavian Sinhala Sundanese Syloti_Nagri Syriac Tagalog Tagbanwa Tai_Le Tai_Tham Tai_Viet "
    "Tamil "
    "Telugu Thaana Thai Tibetan Tifinagh Ugaritic Unknown Vai Yi ";

bool is_listed_class(std::string_view list, std::string_view name) {
  return !name.contains(' ') && list.contains(fmt::format(" {} ", name));
}

bool is_regex_alphanumeric(std::uint32_t c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

std::optional<std::uint32_t> regex_hex_digit(std::uint32_t c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return std::nullopt;
}

std::string re2_literal(std::uint32_t c) {
  return is_regex_alphanumeric(c) ? std::string(1, static_cast<char>(c)) : fmt::format("\\x{{{:x}}}", c);
}

// Reads an expression from left to right, stops at the first error, and writes the same expression for RE2.
class Re2jReader {
 public:
  template <class T>
  using Parsed = Result<T, RegexError>;

  explicit Re2jReader(std::string_view regex) : regex_(regex), last_posix_end_(regex.rfind(":]")) {}

  // Returns no text if the expression is valid but too large.
  Parsed<std::optional<std::string>> read() && {
    while (!at_end()) TRY(read_token());
    if (!outer_flags_.empty()) return RegexError{"missing closing )", std::string(regex_)};
    return std::move(out_).finish();
  }

 private:
  // The flag U (ungreedy) is accepted but not kept, because it has no effect on a full match.
  struct Flags {
    bool ignore_case = false;
    bool multi_line = false;
    bool dot_matches_newline = false;
  };
  struct Bounds {
    std::size_t min = 0;
    std::optional<std::size_t> max;
  };
  // The inside of [...], in RE2's syntax.
  struct ClassBody {
    std::string text;
    std::size_t size = 0;
  };

  bool at_end() const { return at_ == regex_.size(); }
  std::string_view rest() const { return regex_.substr(at_); }
  bool next_is_between(char low, char high) const { return !at_end() && regex_[at_] >= low && regex_[at_] <= high; }

  bool accept(std::string_view text) {
    if (!rest().starts_with(text)) return false;
    at_ += text.size();
    return true;
  }

  // Invalid UTF-8 counts as U+FFFD, as it does in Java. There must be input left.
  std::uint32_t take() {
    const Utf8Character character = first_utf8_character(rest());
    at_ += std::max<std::size_t>(character.size, 1);
    return character.size == 0 ? 0xFFFD : character.code_point;
  }

  // An error about the input from `start` up to the present position.
  RegexError error_since(std::size_t start, std::string_view description) const {
    return {std::string(description), std::string(regex_.substr(start, at_ - start))};
  }

  void add_atom(std::string_view text, std::size_t size = 1) {
    out_.add_atom(text, size);
    has_operand_ = true;
  }

  void add_cased_atom(const std::string& text, std::size_t size = 1) {
    add_atom(flags_.ignore_case ? "(?i:" + text + ")" : text, size);
  }

  Parsed<void> read_token() {
    const std::size_t start = at_;
    const std::optional<std::size_t> previous_operator = std::exchange(last_operator_, std::nullopt);
    const std::uint32_t c = take();
    switch (c) {
      case '(':
        return read_group_start(start);
      case ')':
        return close_group();
      case '[':
        return read_class(start);
      case '\\':
        at_ = start;
        return read_escaped_atom();
      case '*':
        return repeat({0, std::nullopt}, start, previous_operator);
      case '+':
        return repeat({1, std::nullopt}, start, previous_operator);
      case '?':
        return repeat({0, 1}, start, previous_operator);
      case '{':
        return read_brace(start, previous_operator);
      case '|':
        out_.add_alternative();
        has_operand_ = false;
        break;
      case '^':
        add_atom(flags_.multi_line ? "(?m:^)" : "^");
        break;
      case '$':
        add_atom(flags_.multi_line ? "(?m:$)" : "$");
        break;
      case '.':
        add_atom(flags_.dot_matches_newline ? "(?s:.)" : ".", kWideClassSize);
        break;
      default:
        add_cased_atom(re2_literal(c));
    }
    return {};
  }

  Parsed<void> repeat(Bounds bounds, std::size_t start, std::optional<std::size_t> previous_operator) {
    accept("?");  // a lazy repetition matches the same texts in full
    if (previous_operator) return error_since(*previous_operator, "invalid nested repetition operator");
    if (!has_operand_) return error_since(start, "missing argument to repetition operator");
    out_.repeat(bounds.min, bounds.max);
    last_operator_ = start;
    return {};
  }

  // Reads a decimal number without leading zeros. A number above kMaxRepeatCount stays above it.
  std::optional<std::size_t> read_count() {
    const std::size_t start = at_;
    std::size_t count = 0;
    while (next_is_between('0', '9')) count = std::min(count * 10 + (take() - '0'), kMaxRepeatCount + 1);
    if (at_ == start || (at_ > start + 1 && regex_[start] == '0')) return std::nullopt;
    return count;
  }

  // Reads "n}", "n,}" or "n,m}".
  std::optional<Bounds> read_bounds() {
    const auto min = read_count();
    if (!min) return std::nullopt;
    if (accept("}")) return Bounds{*min, min};
    if (accept(",}")) return Bounds{*min, std::nullopt};
    const auto max = accept(",") ? read_count() : std::nullopt;
    if (!max || !accept("}")) return std::nullopt;
    return Bounds{*min, max};
  }

  Parsed<void> read_brace(std::size_t start, std::optional<std::size_t> previous_operator) {
    if (const auto bounds = read_bounds()) {
      const std::size_t highest = bounds->max.value_or(bounds->min);
      if (highest > kMaxRepeatCount || bounds->min > highest) return error_since(start, "invalid repeat count");
      return repeat(*bounds, start, previous_operator);
    }
    at_ = start + 1;
    add_atom("\\{");
    last_operator_ = start;  // RE2/J rejects a repetition of a literal '{' as nested
    return {};
  }

  void open_group() {
    outer_flags_.push_back(flags_);
    out_.open_group();
    has_operand_ = false;
  }

  Parsed<void> close_group() {
    if (outer_flags_.empty()) return RegexError{"regexp/syntax: internal error", "stack underflow"};
    flags_ = outer_flags_.back();
    outer_flags_.pop_back();
    out_.close_group();
    has_operand_ = true;
    return {};
  }

  Parsed<void> read_group_start(std::size_t start) {
    if (accept("?P<") || accept("?<")) {
      TRY(read_group_name(start));
    } else if (accept("?")) {
      return read_flags(start);
    }
    open_group();
    return {};
  }

  Parsed<void> read_group_name(std::size_t start) {
    const std::string_view name = rest().substr(0, rest().find('>'));
    at_ += name.size();
    const auto is_allowed = [](unsigned char c) { return c == '_' || is_regex_alphanumeric(c); };
    if (!accept(">") || name.empty() || !std::ranges::all_of(name, is_allowed)) {
      return error_since(start, kBadRegexGroupName);
    }
    if (!group_names_.insert(name).second) return RegexError{"duplicate capture group name", std::string(name)};
    return {};
  }

  // Reads the rest of "(?flags)" or "(?flags:", where the flags after a '-' are cleared.
  Parsed<void> read_flags(std::size_t start) {
    Flags flags = flags_;
    bool value = true;
    for (std::uint32_t previous = 0; !at_end();) {
      const std::uint32_t c = take();
      if ((c == ')' || c == ':') && previous != '-') {
        if (c == ':') open_group();
        flags_ = flags;
        return {};
      }
      if (c == 'i') {
        flags.ignore_case = value;
      } else if (c == 'm') {
        flags.multi_line = value;
      } else if (c == 's') {
        flags.dot_matches_newline = value;
      } else if (c == '-' && value) {
        value = false;
      } else if (c != 'U') {
        break;
      }
      previous = c;
    }
    return error_since(start, "invalid or unsupported Perl syntax");
  }

  // Reads what starts with a backslash outside of a class.
  Parsed<void> read_escaped_atom() {
    for (const std::string_view assertion : {"\\A", "\\z", "\\b", "\\B"}) {
      if (!accept(assertion)) continue;
      add_atom(assertion);
      return {};
    }
    if (accept("\\Q")) {
      while (!at_end() && !accept("\\E")) add_cased_atom(re2_literal(take()));
    } else if (ClassBody body; TRY(read_escaped_class(body))) {
      add_cased_atom(body.text, body.size);
    } else {
      add_cased_atom(re2_literal(TRY(read_escaped_character())));
    }
    return {};
  }

  // Reads the rest of "\x41" or "\x{41}".
  std::optional<std::uint32_t> read_hex_escape() {
    constexpr std::uint32_t kMaxCodePoint = 0x10FFFF;
    const auto take_digit = [&] { return at_end() ? std::nullopt : regex_hex_digit(take()); };
    if (!accept("{")) {
      const auto high = take_digit();
      const auto low = take_digit();
      if (!high || !low) return std::nullopt;
      return *high * 16 + *low;
    }
    std::uint32_t value = 0;
    do {
      const auto digit = take_digit();
      if (!digit) return std::nullopt;
      value = value * 16 + *digit;
      if (value > kMaxCodePoint) return std::nullopt;
    } while (!accept("}"));
    return value;
  }

  Parsed<std::uint32_t> read_escaped_character() {
    const std::size_t start = at_++;
    if (at_end()) return RegexError{"trailing backslash at end of expression", ""};
    const std::uint32_t c = take();
    if (!is_regex_alphanumeric(c)) return c;
    if (const auto control = std::string_view("afnrtv").find(static_cast<char>(c)); control != std::string_view::npos) {
      return static_cast<std::uint32_t>("\a\f\n\r\t\v"[control]);
    }
    // A single digit other than 0 would be a backreference, which RE2/J does not have.
    if (c == '0' || (c <= '7' && next_is_between('0', '7'))) {
      std::uint32_t octal = c - '0';
      for (int digits = 1; digits < 3 && next_is_between('0', '7'); ++digits) octal = octal * 8 + (take() - '0');
      return octal;
    }
    if (const auto hex = c == 'x' ? read_hex_escape() : std::nullopt) return *hex;
    return error_since(start, kBadRegexEscape);
  }

  // Reads a class such as \d or \p{Greek} into `body`, and returns whether there was one.
  Parsed<bool> read_escaped_class(ClassBody& body) {
    const std::size_t start = at_;
    for (const std::string_view perl_class : {"\\d", "\\D", "\\s", "\\S", "\\w", "\\W"}) {
      if (!accept(perl_class)) continue;
      body.text += perl_class;
      body.size += perl_class.back() < 'a' ? kWideClassSize : 1;
      return true;
    }
    bool is_negated = accept("\\P");
    if (!is_negated && !accept("\\p")) return false;

    std::string_view name;
    if (accept("{")) {
      name = rest().substr(0, rest().find('}'));
      at_ += name.size();
      if (!accept("}")) return error_since(start, kBadRegexClass);
    } else if (!at_end()) {
      name = rest().substr(0, 1);
      take();
    }
    if (name.starts_with('^')) {
      is_negated = !is_negated;
      name.remove_prefix(1);
    }
    if (!is_listed_class(kUnicodeClassNames, name)) return error_since(start, kBadRegexClass);
    // RE2 has no class for characters without a script. Private use characters are the only assigned ones among them.
    body.text += fmt::format("\\{}{{{}}}", is_negated ? 'P' : 'p', name == "Unknown" ? "Co" : name);
    body.size += kUnicodeClassSize;
    return true;
  }

  // Reads a class such as [:alpha:] into `body`, and returns whether there was one.
  Parsed<bool> read_posix_class(ClassBody& body) {
    if (!rest().starts_with("[:") || last_posix_end_ == std::string_view::npos || last_posix_end_ < at_) return false;
    const std::size_t start = at_;
    const std::string_view whole = rest().substr(0, rest().find(":]") + 2);
    at_ += whole.size();
    const std::size_t name_start = whole.starts_with("[:^") ? 3 : 2;
    const std::size_t name_end = std::max(whole.size() - 2, name_start);  // in "[:]" both ends share the colon
    if (!is_listed_class(kPosixClassNames, whole.substr(name_start, name_end - name_start))) {
      return error_since(start, kBadRegexClass);
    }
    body.text += whole;
    body.size += kWideClassSize;
    return true;
  }

  Parsed<std::uint32_t> read_class_character(std::size_t class_start) {
    if (at_end()) return error_since(class_start, "missing closing ]");
    if (rest().starts_with('\\')) return read_escaped_character();
    return take();
  }

  Parsed<void> read_class(std::size_t class_start) {
    ClassBody body = accept("^") ? ClassBody{"^", kWideClassSize} : ClassBody{};
    do {  // a ']' in the first place is an ordinary character
      if (TRY(read_posix_class(body))) continue;
      if (TRY(read_escaped_class(body))) continue;
      const std::size_t start = at_;
      const std::uint32_t low = TRY(read_class_character(class_start));
      body.text += re2_literal(low);
      ++body.size;
      if (rest().starts_with("-]") || !accept("-")) continue;
      const std::uint32_t high = TRY(read_class_character(class_start));
      if (high < low) return error_since(start, kBadRegexClass);
      body.text += "-" + re2_literal(high);
      if (high > 0x7F) body.size += kWideClassSize;
      // Folding the case of a wide range takes as much work as a Unicode class does.
      if (flags_.ignore_case && high - low > kUnicodeClassSize) body.size += kUnicodeClassSize;
    } while (!accept("]"));
    add_cased_atom("[" + body.text + "]", body.size);
    return {};
  }

  const std::string_view regex_;
  const std::size_t last_posix_end_;  // saves a search to the end for each "[:"
  std::size_t at_ = 0;
  Flags flags_;
  std::vector<Flags> outer_flags_;  // one entry per open group
  std::set<std::string_view> group_names_;
  bool has_operand_ = false;                  // whether a repetition operator may come next
  std::optional<std::size_t> last_operator_;  // where the last token starts, if it was a repetition operator
  Re2Writer out_;
};

}  // namespace

std::string RegexError::message() const {
  if (fragment.empty()) return "error parsing regexp: " + description;
  return fmt::format("error parsing regexp: {}: `{}`", description, fragment);
}

std::optional<RegexError> find_re2j_syntax_error(std::string_view regex) {
  auto translated = Re2jReader(regex).read();
  if (translated) return std::nullopt;
  return translated.error();
}

Result<std::string, RegexError> translate_re2j(std::string_view regex) {
  if (regex.size() <= kMaxRegexBytes) {
    if (auto translated = TRY(Re2jReader(regex).read())) return std::move(*translated);
  }
  return RegexError{"expression too large", ""};
}

}  // namespace cordwood
