#include "decoding/values/json_reader.h"

#include <fmt/format.h>

#include <bitset>
#include <boost/json/basic_parser_impl.hpp>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>

#include "decoding/limits.h"

namespace cordwood::decoding {
namespace {

// The handler of Boost.JSON's event parser. It passes on the text of each number, which Boost's tree would round.
class JsonEvents {
 public:
  using Text = boost::json::string_view;
  using Code = boost::json::error_code;

  static constexpr std::size_t max_array_size = std::numeric_limits<std::size_t>::max();
  static constexpr std::size_t max_object_size = max_array_size;
  static constexpr std::size_t max_string_size = max_array_size;
  static constexpr std::size_t max_key_size = max_array_size;

  explicit JsonEvents(ValueSink& sink) : sink_(sink) {}

  bool on_object_begin(Code&) {
    if (enter(false)) sink_.begin_object();
    return true;
  }
  bool on_object_end(std::size_t, Code&) {
    if (leave()) sink_.end_object();
    return true;
  }
  bool on_array_begin(Code&) {
    if (enter(true)) sink_.begin_array();
    return true;
  }
  bool on_array_end(std::size_t, Code&) {
    if (leave()) sink_.end_array();
    return true;
  }
  bool on_key(Text last_piece, std::size_t, Code&) {
    if (skipped_depth_ == 0) wants_member_ = sink_.member(joined(last_piece)) == Visit::read;
    return end_token();
  }
  bool on_string(Text last_piece, std::size_t, Code&) {
    if (wants_value()) sink_.string(joined(last_piece));
    return end_token();
  }
  bool on_int64(std::int64_t, Text last_piece, Code&) { return on_number(last_piece); }
  bool on_uint64(std::uint64_t, Text last_piece, Code&) { return on_number(last_piece); }
  bool on_double(double, Text last_piece, Code&) { return on_number(last_piece); }
  bool on_bool(bool value, Code&) {
    if (wants_value()) sink_.boolean(value);
    return true;
  }
  bool on_null(Code&) {
    if (wants_value()) sink_.null();
    return true;
  }
  bool on_key_part(Text piece, std::size_t, Code&) { return add_piece(piece); }
  bool on_string_part(Text piece, std::size_t, Code&) { return add_piece(piece); }
  bool on_number_part(Text piece, Code&) { return add_piece(piece); }
  static bool on_document_begin(Code&) { return true; }
  static bool on_document_end(Code&) { return true; }
  static bool on_comment_part(Text, Code&) { return true; }
  static bool on_comment(Text, Code&) { return true; }

 private:
  // Call it once for each value.
  bool wants_value() {
    if (skipped_depth_ > 0) return false;
    if (depth_ == 0) return true;
    return is_array_[depth_] ? sink_.element() == Visit::read : wants_member_;
  }

  // These two return whether the sink gets the events of this object or array.
  bool enter(bool is_array) {
    if (!wants_value()) {
      ++skipped_depth_;
      return false;
    }
    is_array_[++depth_] = is_array;
    return true;
  }
  bool leave() {
    const bool is_skipped = skipped_depth_ > 0;
    --(is_skipped ? skipped_depth_ : depth_);
    return !is_skipped;
  }

  bool on_number(Text last_piece) {
    if (wants_value()) sink_.number(joined(last_piece));
    return end_token();
  }

  // The parser delivers a string with escapes in several pieces.
  bool add_piece(Text piece) {
    if (skipped_depth_ == 0) pieces_.append(piece.data(), piece.size());
    return true;
  }
  std::string_view joined(Text last_piece) {
    if (pieces_.empty()) return {last_piece.data(), last_piece.size()};
    return pieces_.append(last_piece.data(), last_piece.size());
  }
  bool end_token() {
    pieces_.clear();
    return true;
  }

  ValueSink& sink_;
  std::string pieces_;
  std::bitset<kMaxDepth + 1> is_array_;  // by depth
  std::size_t depth_ = 0;                // of the containers that the sink knows
  std::size_t skipped_depth_ = 0;        // of those inside them that it has skipped
  bool wants_member_ = false;
};

}  // namespace

Result<void> read_json(std::string_view text, ValueSink& sink) {
  boost::json::parse_options options;
  options.max_depth = kMaxDepth;
  boost::json::basic_parser<JsonEvents> parser(options, sink);
  boost::json::error_code error;
  const std::size_t used = parser.write_some(false, text.data(), text.size(), error);
  if (error == boost::json::error::too_deep) {
    return Error{Errc::limit, fmt::format("the JSON is nested deeper than the limit of {} levels", kMaxDepth)};
  }
  if (error || used != text.size()) return Error{Errc::corrupt, fmt::format("the JSON is invalid at byte {}", used)};
  return {};
}

}  // namespace cordwood::decoding
