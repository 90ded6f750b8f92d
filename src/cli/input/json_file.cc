#include "cli/input/json_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <set>
#include <utility>
#include <variant>

#include "base/text/edit_distance.h"
#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "base/text/utf8.h"
#include "cli/input/whole_number.h"

namespace cordwood::cli {

struct JsonDocument {
  enum class Kind { object, array, string, number, boolean, null };

  // Nodes are stored in file order. The children of an object alternate between key and value.
  struct Node {
    Kind kind = Kind::null;
    std::size_t position = 0;    // in file.text
    std::size_t next_index = 0;  // of the first node that is not inside this one
    std::string text;            // a string without its escapes, or another scalar as it was written
  };

  TextFile file;
  std::vector<Node> nodes;

  // Columns count characters from 1.
  JavaError error_at(std::size_t position, std::string_view cause) const {
    const std::string_view before = std::string_view(file.text).substr(0, position);
    const std::string_view line = before.substr(before.rfind('\n') + 1);
    const auto column = 1 + std::ranges::count_if(line, [](char byte) { return !is_utf8_continuation(byte); });
    return input_error(
        fmt::format("{} line {}, column {}: {}", file.path, 1 + std::ranges::count(before, '\n'), column, cause));
  }
};

namespace {

using JsonKind = JsonDocument::Kind;

class JsonFileParser {
 public:
  explicit JsonFileParser(JsonDocument& document) : document_(document), text_(document.file.text) {}

  Tried<void> parse(TrailingText trailing) {
    TRY(skip_blanks_and_comments());
    if (rest().empty()) return fail("the file is empty. Expected a JSON object.");
    TRY(parse_value(0));
    TRY(skip_blanks_and_comments());
    const bool is_prose = rest().find_first_of("{[\"") == std::string_view::npos;
    if (rest().empty() || (trailing == TrailingText::ignore_prose && is_prose)) return {};
    return fail(fmt::format("found {} after the end of the JSON. Keep one JSON object in the file.", describe_next()));
  }

 private:
  static constexpr std::size_t kMaxDepth = 64;
  static constexpr std::size_t kMaxNodes = 4'000'000;  // enough to reassign 250,000 partitions

  std::string_view rest() const { return text_.substr(position_); }

  JavaError fail(std::string_view cause) const { return document_.error_at(position_, cause); }

  JavaError fail_expecting(std::string_view expected) const {
    const bool wrong_quote = rest().starts_with('\'') || rest().starts_with("\u201C") || rest().starts_with("\u201D") ||
                             rest().starts_with("\u201E") || rest().starts_with("\u2018");
    return fail(fmt::format("expected {} but found {}.{}", expected, describe_next(),
                            wrong_quote ? " JSON needs straight double quotes (\")." : ""));
  }

  // The text up to the next blank or punctuation of JSON.
  std::string_view next_word() const {
    std::size_t size = 0;
    while (size < rest().size() && !std::string_view("{}[],:\"/").contains(rest()[size]) &&
           leading_blank_size(rest().substr(size)) == 0) {
      ++size;
    }
    return rest().substr(0, size);
  }

  std::string describe_next() const {
    if (rest().empty()) return "the end of the file";
    if (rest().starts_with('"')) return "a string";
    return quote_for_message(rest().substr(0, std::max<std::size_t>(1, next_word().size())));
  }

  bool accept(char punctuation) {
    if (!rest().starts_with(punctuation)) return false;
    ++position_;
    return true;
  }

  Tried<void> skip_blanks_and_comments() {
    while (true) {
      if (const std::size_t size = leading_blank_size(rest())) {
        position_ += size;
      } else if (rest().starts_with("//") || rest().starts_with('#')) {
        position_ = std::min(text_.find('\n', position_), text_.size());
      } else if (rest().starts_with("/*")) {
        const std::size_t end = text_.find("*/", position_ + 2);
        if (end == std::string_view::npos) return fail("this comment has no closing */.");
        position_ = end + 2;
      } else {
        return {};
      }
    }
  }

  Tried<void> parse_value(std::size_t depth) {
    if (depth > kMaxDepth) return fail(fmt::format("values are nested more than {} levels deep.", kMaxDepth));
    const std::size_t index = document_.nodes.size();
    if (index == kMaxNodes) return fail(fmt::format("the file has more than {} values. Split it.", kMaxNodes));
    JsonDocument::Node node{.position = position_};
    document_.nodes.emplace_back();
    if (accept('{')) {
      node.kind = JsonKind::object;
      TRY(parse_children('}', depth + 1));
    } else if (accept('[')) {
      node.kind = JsonKind::array;
      TRY(parse_children(']', depth + 1));
    } else if (rest().starts_with('"')) {
      node.kind = JsonKind::string;
      node.text = TRY(parse_string());
    } else {
      node.text = next_word();
      if (node.text == "true" || node.text == "false") {
        node.kind = JsonKind::boolean;
      } else if (looks_like_number(node.text) && !node.text.starts_with('\'')) {
        node.kind = JsonKind::number;
      } else if (node.text != "null") {
        return fail_expecting("a JSON value");
      }
      position_ += node.text.size();
    }
    node.next_index = document_.nodes.size();
    document_.nodes[index] = std::move(node);
    return {};
  }

  Tried<void> parse_children(char closing, std::size_t depth) {
    std::set<std::string> keys;
    while (true) {
      TRY(skip_blanks_and_comments());
      if (accept(closing)) return {};
      if (closing == '}') TRY(parse_key(keys, depth));
      TRY(parse_value(depth));
      TRY(skip_blanks_and_comments());
      if (accept(closing)) return {};
      if (!accept(',')) return fail_expecting(fmt::format("\",\" or \"{}\"", closing));
    }
  }

  // Also consumes the colon after the key.
  Tried<void> parse_key(std::set<std::string>& keys, std::size_t depth) {
    if (!rest().starts_with('"')) return fail_expecting("a key in double quotes");
    TRY(parse_value(depth));
    const JsonDocument::Node& key = document_.nodes.back();
    if (!keys.insert(key.text).second) {
      position_ = key.position;
      return fail(fmt::format("the key {} appears twice in this object. Remove one.", quote_for_message(key.text)));
    }
    TRY(skip_blanks_and_comments());
    if (!accept(':')) return fail_expecting("\":\"");
    return skip_blanks_and_comments();
  }

  Tried<std::string> parse_string() {
    std::size_t end = position_ + 1;
    while (end < text_.size() && text_[end] != '"' && text_[end] != '\n') end += text_[end] == '\\' ? 2 : 1;
    if (end >= text_.size() || text_[end] != '"') return fail("this string has no closing quote on its line.");
    boost::json::error_code error;
    const boost::json::value value = boost::json::parse(text_.substr(position_, end + 1 - position_), error);
    if (error) {
      return fail("this string has a control character or an invalid escape. Write a backslash as \\\\.");
    }
    position_ = end + 1;
    return std::string(value.as_string());
  }

  JsonDocument& document_;
  std::string_view text_;
  std::size_t position_ = 0;
};

bool is_misspelled_key(std::string_view key, std::string_view name) {
  const std::string lower = to_ascii_lower(trim_blanks(key));
  return lower.size() <= name.size() + 2 && edit_distance(lower, name) <= 2;
}

}  // namespace

JsonValue::JsonValue(std::shared_ptr<const JsonDocument> document, std::size_t index)
    : document_(std::move(document)), index_(index) {}

JavaError JsonValue::error(std::string_view cause) const {
  return document_->error_at(document_->nodes[index_].position, cause);
}

JavaError JsonValue::type_error(std::string_view expected) const {
  const JsonDocument::Node& node = document_->nodes[index_];
  std::string found = node.kind == JsonKind::string ? quote_for_message(node.text) : node.text;
  if (node.kind == JsonKind::object) found = "an object";
  if (node.kind == JsonKind::array) found = "an array";
  return error(fmt::format("expected {} but found {}.", expected, found));
}

Tried<std::optional<JsonValue>> JsonValue::optional_field(std::string_view name) const {
  const auto& nodes = document_->nodes;
  if (nodes[index_].kind != JsonKind::object) return type_error("an object");
  std::optional<std::size_t> misspelled;
  for (std::size_t key = index_ + 1; key < nodes[index_].next_index; key = nodes[key + 1].next_index) {
    if (nodes[key].text == name) {
      if (nodes[key + 1].kind == JsonKind::null) return std::optional<JsonValue>();
      return std::optional(JsonValue(document_, key + 1));
    }
    if (is_misspelled_key(nodes[key].text, name)) misspelled = key;
  }
  if (!misspelled) return std::optional<JsonValue>();
  const JsonDocument::Node& key = nodes[*misspelled];
  return document_->error_at(key.position,
                             fmt::format("unknown key {}. Did you mean \"{}\"?", quote_for_message(key.text), name));
}

Tried<JsonValue> JsonValue::field(std::string_view name) const {
  std::optional<JsonValue> value = TRY(optional_field(name));
  if (!value) return error(fmt::format("this object needs a value for \"{}\".", name));
  return *std::move(value);
}

Tried<std::vector<JsonValue>> JsonValue::elements() const {
  const auto& nodes = document_->nodes;
  if (nodes[index_].kind != JsonKind::array) return type_error("an array");
  std::vector<JsonValue> values;
  for (std::size_t i = index_ + 1; i < nodes[index_].next_index; i = nodes[i].next_index) {
    values.emplace_back(document_, i);
  }
  return values;
}

Tried<std::string> JsonValue::string() const {
  const JsonDocument::Node& node = document_->nodes[index_];
  if (node.kind != JsonKind::string) return type_error("a string");
  return node.text;
}

Tried<std::int64_t> JsonValue::int64() const {
  const JsonDocument::Node& node = document_->nodes[index_];
  if (!looks_like_number(node.text)) return type_error("a whole number");
  const Result<std::int64_t> number = parse_whole_number(node.text);
  if (!number) return error(fmt::format("{} {}.", quote_for_message(node.text), number.error().what));
  return *number;
}

Tried<std::int32_t> JsonValue::int32() const {
  const std::int64_t number = TRY(int64());
  if (!std::in_range<std::int32_t>(number)) return error(fmt::format("{} is too large.", number));
  return static_cast<std::int32_t>(number);
}

Tried<JsonValue> parse_json_file(TextFile file, TrailingText trailing) {
  auto document = std::make_shared<JsonDocument>();
  document->file = std::move(file);
  TRY(JsonFileParser(*document).parse(trailing));
  return JsonValue(std::move(document), 0);
}

Tried<JsonValue> read_json_file(Session& session, const std::string& path, TrailingText trailing) {
  Result<TextFile> file = read_text_file(session, path);
  if (file) return parse_json_file(*std::move(file), trailing);
  JavaError cause = file_error(file.error(), path);
  if (is_input_error(cause)) return cause;
  return with_cause({"java.io.IOException", fmt::format("Unable to read file {}", path)}, cause);
}

}  // namespace cordwood::cli
