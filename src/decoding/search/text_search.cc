#include "decoding/search/text_search.h"

#include <cstddef>
#include <string>
#include <utility>

#include "decoding/limits.h"
#include "decoding/values/value_sink.h"

namespace cordwood::decoding {
namespace {

class TextMatcher final : public ValueSink {
 public:
  explicit TextMatcher(const std::function<bool(std::string_view)>& matches) : matches_(matches) {}

  bool has_match() const { return has_match_; }
  // A schema's long names can repeat many times in a small payload.
  bool is_too_long() const { return bytes_ > kMaxJsonBytes; }

  void reset() override {
    has_match_ = false;
    bytes_ = 0;
  }
  void begin_object() override {}
  Visit member(std::string_view name) override {
    string(name);
    return element();
  }
  void end_object() override {}
  void begin_array() override {}
  Visit element() override { return has_match_ || is_too_long() ? Visit::skip : Visit::read; }
  void end_array() override {}
  void null() override {}
  void boolean(bool /*value*/) override {}
  void number(std::string_view text) override { string(text); }
  void string(std::string_view text) override {
    if (has_match_ || is_too_long()) return;
    bytes_ += text.size();
    has_match_ = matches_(text);
  }

 private:
  const std::function<bool(std::string_view)>& matches_;
  bool has_match_ = false;
  std::size_t bytes_ = 0;
};

}  // namespace

SearchOutcome search_decoded_text(DecoderSession& session, const RecordData& record, Part part,
                                  const std::function<bool(std::string_view)>& matches) {
  TextMatcher matcher(matches);
  Outcome outcome = session.read(record, part, matcher);
  if (matcher.has_match()) return {.verdict = Verdict::match};
  if (matcher.is_too_long()) return {.verdict = Verdict::undecodable, .reason = std::string(kTooMuchJson)};
  if (outcome.status == Status::failed) return {.verdict = Verdict::undecodable, .reason = std::move(outcome.reason)};
  return {.verdict = Verdict::no_match};
}

}  // namespace cordwood::decoding
