// datadir/regular_expression.h — regular expressions over bytes, searched in time proportional to the bytes whatever the
// expression: RE2.
//
// RE2's syntax (Perl's without back-references and look-around). A value, cheap to copy, safe for all threads.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"

namespace re2 {
class RE2;
}

namespace cordwood::offline {

class RegularExpression {
 public:
  // What '.', a character class and (?i) work on.
  enum class Unit : std::uint8_t {
    // UTF-8 characters. Binary data stays searchable: an ASCII expression is also tried byte by byte on input that is
    // not UTF-8, and an expression that names a byte from \x80 to \xff always works on bytes.
    characters,
    bytes,
  };

  // Errors: invalid with RE2's reason; limit for an expression whose program takes more than kMemory.
  static Result<RegularExpression> parse(std::string_view text, Unit unit = Unit::characters);
  static constexpr ByteCount kMemory{8 * MiB};

  // Whether it matches anywhere in `bytes`.
  bool found_in(BytesView bytes) const;
  // The bytes that whatever matches is made of, when the expression is nothing but them; else empty.
  const std::string& literal() const { return literal_; }

 private:
  std::shared_ptr<const re2::RE2> compiled_;
  std::shared_ptr<const re2::RE2> for_binary_;  // tried on input that is not UTF-8; may be null
  std::string literal_;
};

}  // namespace cordwood::offline
