#include "remote_log/s3/aws_time.h"

#include <fmt/format.h>

#include <cstddef>
#include <vector>

#include "base/text/iso_time.h"
#include "base/text/strings.h"

namespace cordwood::remote_log::s3 {

std::string to_amz_date(TimestampMs time) {
  std::string text = iso_timestamp({.seconds = EpochTime::from_ticks(time.value, 1000).seconds});
  std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
  return text;
}

std::optional<TimestampMs> parse_xml_time(std::string_view text) {
  const std::optional<ParsedTime> parsed = parse_iso_time(text);
  if (!parsed) return std::nullopt;
  return TimestampMs{(parsed->time.seconds * 1000) + (parsed->time.nanos / 1'000'000)};
}

std::optional<TimestampMs> parse_http_date(std::string_view text) {
  const std::vector<std::string_view> words = split_at(text, ' ');
  if (words.size() != 6 || words[2].size() != 3) return std::nullopt;
  const std::size_t month_at = std::string_view("JanFebMarAprMayJunJulAugSepOctNovDec").find(words[2]);
  if (month_at == std::string_view::npos || month_at % 3 != 0) return std::nullopt;
  return parse_xml_time(fmt::format("{}-{:02}-{:0>2}T{}", words[3], (month_at / 3) + 1, words[1], words[4]));
}

}  // namespace cordwood::remote_log::s3
