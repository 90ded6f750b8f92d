// Builds an expression for RE2 piece by piece, and stops once it exceeds kMaxRegexSize or kMaxRegexNesting.
//
// Counted repetitions are written out, because RE2 limits the product of nested counts to 1000 and RE2/J does not.
// An atom must therefore not depend on flags outside of it. Thread safety: none.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cordwood {

class Re2Writer {
 public:
  // `size` is the atom's share of kMaxRegexSize.
  void add_atom(std::string_view text, std::size_t size = 1);
  void add_alternative();
  void open_group();
  // A group must be open.
  void close_group();
  // Repeats the last atom, group or repetition, which must exist. No `max` means no upper bound.
  void repeat(std::size_t min, std::optional<std::size_t> max);

  // Returns nothing if a limit was exceeded.
  std::optional<std::string> finish() &&;

 private:
  // Where an operand starts.
  struct Mark {
    std::size_t position = 0;  // in text_
    std::size_t size = 0;      // size_ at that point
  };

  // Adds to the size, and returns whether the expression is still within the limits.
  bool charge(std::size_t size);

  std::string text_;
  std::size_t size_ = 0;  // never decreases, so it also bounds the work for text that {0} removes
  bool is_too_large_ = false;
  Mark operand_;
  bool operand_is_repetition_ = false;
  std::vector<Mark> open_groups_;
};

}  // namespace cordwood
