#include "inspector/demos/playground_steps.h"

#include <fmt/format.h>

#include <charconv>
#include <iterator>
#include <map>
#include <system_error>
#include <utility>

#include "base/text/strings.h"

namespace cordwood::inspector::demos {
namespace {

constexpr DurationMs kMaxLookupTime{1000 * kMaxPlaygroundWait.value};

// The NAME=VALUE arguments of one step. Each is removed when it is read, so those that remain are unknown.
class StepArguments {
 public:
  // `text` must outlive the result.
  static Result<StepArguments> parse(std::string_view text) {
    StepArguments arguments;
    for (std::size_t at = text.find_first_not_of(' '); at != std::string_view::npos; at = text.find_first_not_of(' ')) {
      text.remove_prefix(at);
      const std::string_view word = text.starts_with("text=") ? text : text.substr(0, text.find(' '));
      text.remove_prefix(word.size());
      const std::size_t equals = word.find('=');
      if (equals == std::string_view::npos) return Error{Errc::invalid, fmt::format("{:?} is not NAME=VALUE", word)};
      const std::string_view name = word.substr(0, equals);
      if (!arguments.values_.emplace(name, word.substr(equals + 1)).second) {
        return Error{Errc::invalid, fmt::format("{:?} is given twice", name)};
      }
    }
    return arguments;
  }

  bool has(std::string_view name) const { return values_.contains(name); }

  std::optional<std::string_view> take(std::string_view name) {
    const auto node = values_.extract(name);
    return node ? std::optional(node.mapped()) : std::nullopt;
  }

  // `min` and `max` are inclusive. The argument is required unless there is a `fallback`.
  Result<std::int64_t> take_number(std::string_view name, std::int64_t min, std::int64_t max,
                                   std::optional<std::int64_t> fallback = std::nullopt) {
    if (fallback && !has(name)) return *fallback;
    const std::string_view text = take(name).value_or("");
    std::int64_t value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error == std::errc() && end == text.data() + text.size() && value >= min && value <= max) return value;
    return Error{Errc::invalid, fmt::format("{} must be a whole number from {} to {}", name, min, max)};
  }

  Result<void> check_all_taken() const {
    if (values_.empty()) return {};
    return Error{Errc::invalid, fmt::format("this step has no argument {:?}", values_.begin()->first)};
  }

 private:
  std::map<std::string_view, std::string_view> values_;
};

Result<AppendStep> parse_append_step(StepArguments& arguments) {
  if (arguments.has("size") && arguments.has("text")) return Error{Errc::invalid, "give size or text, but not both"};
  AppendStep step;
  step.count = TRY(arguments.take_number("count", 1, kMaxPlaygroundRecords, step.count));
  step.records_per_batch = TRY(arguments.take_number("batch", 1, kMaxPlaygroundRecords, step.records_per_batch));
  step.pause.value = TRY(arguments.take_number("every", 0, kMaxPlaygroundPause.value, step.pause.value));
  step.value_size.value = TRY(arguments.take_number("size", 0, kMaxPlaygroundValue.value, step.value_size.value));
  if (const auto text = arguments.take("text")) {
    step.text = std::string(*text);
    step.value_size = {std::ssize(*text)};
    if (step.value_size > kMaxPlaygroundValue) {
      return Error{Errc::invalid, fmt::format("text must be at most {} bytes", kMaxPlaygroundValue)};
    }
  }
  const std::optional<record::Codec> codec = record::codec_from_name(arguments.take("codec").value_or("none"));
  if (!codec) return Error{Errc::invalid, "codec must be none, gzip, snappy, lz4 or zstd"};
  step.codec = *codec;
  return step;
}

Result<PlaygroundStep> parse_step_of_verb(std::string_view verb, StepArguments& arguments) {
  if (verb == "append") return PlaygroundStep(TRY(parse_append_step(arguments)));
  if (verb == "wait") {
    const std::int64_t ms = TRY(arguments.take_number("ms", 0, kMaxPlaygroundWait.value));
    return PlaygroundStep(WaitStep{{ms}});
  }
  if (verb != "lookup") return Error{Errc::invalid, fmt::format("{:?} is not append, wait or lookup", verb)};
  if (arguments.has("offset") == arguments.has("time")) {
    return Error{Errc::invalid, "lookup needs offset or time, but not both"};
  }
  if (arguments.has("offset")) {
    const std::int64_t offset = TRY(arguments.take_number("offset", 0, INT64_MAX));
    return PlaygroundStep(OffsetLookupStep{{offset}});
  }
  const std::int64_t ms = TRY(arguments.take_number("time", 0, kMaxLookupTime.value));
  return PlaygroundStep(TimeLookupStep{{ms}});
}

Result<PlaygroundStep> parse_step_line(std::string_view line) {
  line.remove_prefix(line.find_first_not_of(' '));
  const std::string_view verb = line.substr(0, line.find(' '));
  StepArguments arguments = TRY(StepArguments::parse(line.substr(verb.size())));
  PlaygroundStep step = TRY(parse_step_of_verb(verb, arguments));
  TRY(arguments.check_all_taken());
  return step;
}

}  // namespace

Result<std::vector<PlaygroundStep>> parse_playground_steps(std::string_view text) {
  std::vector<PlaygroundStep> steps;
  const auto rejected = [&](const std::string& why) {
    return Error{Errc::invalid, fmt::format("steps: step {}: {}", steps.size() + 1, why)};
  };
  std::int64_t records = 0;
  std::int64_t value_bytes = 0;
  for (std::string_view line : split_at(text, '\n')) {
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (trim_characters(line, " ").empty()) continue;
    if (steps.size() == kMaxPlaygroundSteps) {
      return rejected(fmt::format("the playground takes at most {} steps", kMaxPlaygroundSteps));
    }
    Result<PlaygroundStep> step = parse_step_line(line);
    if (!step) return rejected(step.error().what);
    if (const auto* append = std::get_if<AppendStep>(&*step)) {
      records += append->count;
      value_bytes += append->count * append->value_size.value;
    }
    if (records > kMaxPlaygroundRecords) {
      return rejected(fmt::format("the playground takes at most {} records in all", kMaxPlaygroundRecords));
    }
    if (value_bytes > kMaxPlaygroundValues.value) {
      return rejected(fmt::format("the playground takes at most {} bytes of values in all", kMaxPlaygroundValues));
    }
    steps.push_back(*std::move(step));
  }
  return steps;
}

}  // namespace cordwood::inspector::demos
