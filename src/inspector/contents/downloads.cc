#include "inspector/contents/downloads.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "inspector/contents/search_export.h"
#include "inspector/reading/readers.h"
#include "inspector/views/partition_files.h"
#include "net/http/body_source.h"

namespace cordwood::inspector {
namespace {

constexpr std::size_t kDownloadPieceBytes = std::size_t{1} << 20;

// A large body goes out as a BodySource, because the server limits how many of those it holds.
class LargeBody final : public net::BodySource {
 public:
  explicit LargeBody(std::string bytes) : bytes_(std::move(bytes)) {}

  std::optional<std::string> next() override {
    if (sent_ >= bytes_.size()) return std::nullopt;
    return bytes_.substr(std::exchange(sent_, sent_ + kDownloadPieceBytes), kDownloadPieceBytes);
  }

 private:
  const std::string bytes_;
  std::size_t sent_ = 0;
};

net::HttpAnswer attachment_answer(std::string content_type, std::string file_name) {
  // In a data directory, a topic's name may have any character. A leading dot would hide the file.
  const auto is_unsafe = [](char c) {
    return !((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '-');
  };
  std::ranges::replace_if(file_name, is_unsafe, '_');
  if (file_name.starts_with('.')) file_name.front() = '_';
  net::HttpAnswer answer;
  answer.content_type = std::move(content_type);
  answer.headers.emplace_back("Content-Disposition", fmt::format("attachment; filename=\"{}\"", file_name));
  return answer;
}

// Fails with Errc::not_found if there is no record at `offset`, and with the errors of reading it.
Result<void> visit_record_at(PartitionReader& reader, Offset offset,
                             const std::function<void(const RecordInEntry&)>& visit) {
  const LogBounds& bounds = reader.bounds();
  if (offset >= bounds.log_end && !reader.doubt().empty()) {
    return Error{Errc::io, fmt::format("this broker's replica ends before offset {}, and the leader cannot be read: {}",
                                       offset, reader.doubt())};
  }
  if (offset < bounds.log_start || offset >= bounds.log_end) {
    return Error{Errc::not_found, fmt::format("offset {} is not in the log, which starts at {} and ends at {}", offset,
                                              bounds.log_start, bounds.log_end)};
  }
  Result<void> result =
      Error{Errc::not_found, fmt::format("there is no record at offset {}, because compaction removed it", offset)};
  const auto visit_record = [&](const RecordInEntry& entry) {
    if (entry.record.offset == offset) {
      visit(entry);
      result = {};
    }
    return entry.record.offset < offset ? record::Walk::go_on : record::Walk::stop;
  };
  const auto visit_batch = [&](const ReadBatch& batch) {
    const Result<void> walked = each_record(reader.partition(), batch.bytes, batch.magic, visit_record);
    if (!walked) result = Error{Errc::corrupt, fmt::format("cannot read offset {}: {}", offset, walked.error().what)};
    return record::Walk::stop;
  };
  const BatchWalk walk = TRY(reader.read(offset, next(offset), visit_batch));
  // A file cannot carry a warning, so bytes that may be corrupt are not sent.
  if (walk.problem.empty()) return result;
  return Error{Errc::corrupt, fmt::format("cannot read offset {}: {}", offset, walk.problem)};
}

}  // namespace

Downloads::Downloads(Source& source, const Clock& clock, const decoding::Decoder& decoder)
    : source_(source), clock_(clock), decoder_(decoder) {}

Result<net::HttpAnswer> Downloads::record_key(const api::RecordKeyQuery& query) {
  const DecodingChoice choice = TRY(DecodingChoice::parse(&decoder_, query.key_format, std::nullopt));
  return record_part(
      {query.topic, query.partition, Offset{query.offset}, decoding::Part::key, query.decoded == true, choice});
}

Result<net::HttpAnswer> Downloads::record_value(const api::RecordValueQuery& query) {
  const DecodingChoice choice = TRY(DecodingChoice::parse(&decoder_, std::nullopt, query.value_format));
  return record_part(
      {query.topic, query.partition, Offset{query.offset}, decoding::Part::value, query.decoded == true, choice});
}

Result<net::HttpAnswer> Downloads::record_part(const PartRequest& request) {
  const TopicPartition partition = TRY(partition_named(request.topic, request.partition));
  if (request.offset < Offset{0}) return Error{Errc::invalid, "offset: must be 0 or more"};
  const std::string_view name = decoding::part_name(request.part);
  const auto content_of = [&](const RecordInEntry& entry) -> Result<std::string> {
    if (entry.withheld) return Error{Errc::unsupported, "the record is withheld, because it may hold a secret"};
    const auto& bytes = request.part == decoding::Part::key ? entry.record.key : entry.record.value;
    if (!bytes) return Error{Errc::not_found, fmt::format("the {} at offset {} is null", name, request.offset)};
    if (!request.is_decoded) return std::string(as_text(*bytes));
    return RecordDecoder(request.choice, request.topic).whole_json(entry.record, request.part);
  };
  // Only the errors of reading are returned to read_partition(), which would retry or fall back for the others too.
  Result<std::string> found = std::string();
  const auto read = [&](PartitionReader& reader) {
    return visit_record_at(reader, request.offset, [&](const RecordInEntry& entry) { found = content_of(entry); });
  };
  TRY(read_partition(source_, partition, clock_, read));
  std::string content = TRY(std::move(found));

  net::HttpAnswer answer = attachment_answer(
      request.is_decoded ? "application/json" : "application/octet-stream",
      fmt::format("{}-{}-{}.{}", partition.to_string(), request.offset, name, request.is_decoded ? "json" : "bin"));
  if (content.size() > kDownloadPieceBytes) {
    answer.stream = std::make_shared<LargeBody>(std::move(content));
  } else {
    answer.body = std::move(content);
  }
  return answer;
}

Result<net::HttpAnswer> Downloads::export_search(const api::ExportSearchQuery& query) {
  const bool is_csv = query.format == api::ExportFormat::csv;
  net::HttpAnswer answer = attachment_answer(is_csv ? "text/csv; charset=utf-8" : "application/x-ndjson",
                                             fmt::format("{}.{}", query.topic, is_csv ? "csv" : "jsonl"));
  answer.stream = TRY(open_search_export(source_, clock_, decoder_, query));
  return answer;
}

}  // namespace cordwood::inspector
