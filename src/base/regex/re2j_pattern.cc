#include "base/regex/re2j_pattern.h"

#include <re2/re2.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/clock.h"
#include "base/text/utf8.h"

namespace cordwood {
namespace {

// A match cannot be interrupted, and in the worst case it runs each instruction for each byte. This many steps take
// about a second.
constexpr std::uint64_t kMaxStepsPerMatch = 100'000'000;

// Java reads invalid UTF-8 as U+FFFD, which '.' matches. RE2 would match nothing there.
std::string with_replacement_characters(std::string_view text) {
  std::string repaired;
  while (!text.empty()) {
    const std::size_t size = utf8_character_size(text);
    repaired += size == 0 ? "\uFFFD" : text.substr(0, size);
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return repaired;
}

}  // namespace

Re2jPattern::Re2jPattern(std::string re2_regex) : re2_regex_(std::move(re2_regex)) {}

Result<Re2jPattern, RegexError> Re2jPattern::parse(std::string_view regex) {
  return Re2jPattern(TRY(translate_re2j(regex)));
}

std::optional<std::vector<std::size_t>> Re2jPattern::select(std::span<const std::string_view> names, const Clock& clock,
                                                            DurationMs budget) const {
  std::vector<std::size_t> selected;
  if (names.empty()) return selected;
  const MonotonicNs deadline = clock.monotonic() + to_ns(budget);
  const re2::RE2 compiled(re2_regex_, re2::RE2::Quiet);
  if (!compiled.ok()) return std::nullopt;  // the program exceeds RE2's memory limit
  const auto instructions = static_cast<std::uint64_t>(compiled.ProgramSize());

  std::string repaired;
  for (std::size_t index = 0; index < names.size(); ++index) {
    std::string_view name = names[index];
    if (instructions * name.size() > kMaxStepsPerMatch || clock.monotonic() > deadline) return std::nullopt;
    if (!is_utf8(name)) {
      repaired = with_replacement_characters(name);
      name = repaired;
    }
    if (re2::RE2::FullMatch(re2::StringPiece(name.data(), name.size()), compiled)) selected.push_back(index);
  }
  return selected;
}

}  // namespace cordwood
