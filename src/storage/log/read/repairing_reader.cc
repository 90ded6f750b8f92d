#include "storage/log/read/repairing_reader.h"

#include <fmt/format.h>

#include <utility>

#include "storage/index/lookup_trace.h"
#include "storage/log/read/time_lookup.h"

namespace cordwood::storage {

Result<ReadResult> RepairingReader::read(const ReadOptions& options, LookupTrace* trace) {
  TRY(context_.lifecycle().check_not_failed());
  Result<ReadResult> result = missing_files_.retry([&] { return read_and_verify(options, trace); });
  if (!result && result.error().code == Errc::corrupt) report_corruption(options.from, result.error().what);
  return result;
}

Result<ReadResult> RepairingReader::read_and_verify(const ReadOptions& options, LookupTrace* trace) {
  const LogReader reader(context_.partition(), segments_);
  LogRead read;
  Result<void> found = reader.read(options, ReadMode::may_wait, trace, read);
  if (read.skipped_to) {
    report_corruption(options.from,
                      fmt::format("a batch has an invalid length; reading continues at offset {}", *read.skipped_to));
  }
  TRY(std::move(found));
  while (read.unverified != nullptr) {
    TRY(verifier_.verify(*read.unverified));
    TRY(reader.resume(read, ReadMode::may_wait));
  }
  if (read.index_is_suspect) context_.listeners().request_repair();
  return std::move(read.result);
}

Result<bool> RepairingReader::read_if_cached(const ReadOptions& options, LookupTrace* trace, ReadResult& into) const {
  TRY(context_.lifecycle().check_not_failed());
  // An attempt that is given up must leave no steps in the caller's trace.
  std::optional<LookupTrace> steps;
  if (trace != nullptr) steps = *trace;
  LogRead read;
  into.aborted.clear();
  read.result.aborted.swap(into.aborted);
  Result<void> found =
      LogReader(context_.partition(), segments_).read(options, ReadMode::cached_only, steps ? &*steps : nullptr, read);
  const bool is_final = found ? read.unverified == nullptr && !read.index_is_suspect && !read.skipped_to
                              : found.error().code == Errc::out_of_range;
  if (!is_final) return false;
  if (trace != nullptr) *trace = std::move(*steps);
  TRY(std::move(found));
  into = std::move(read.result);
  return true;
}

Result<std::optional<FoundRecord>> RepairingReader::find_by_timestamp(TimestampMs target, LookupTrace* trace,
                                                                      std::optional<ByteCount> max_batch_bytes) {
  TRY(context_.lifecycle().check_not_failed());
  return missing_files_.retry([&] {
    TimeLookup lookup(segments_, context_.config(), max_batch_bytes);
    Result<std::optional<FoundRecord>> found = lookup.first_at_or_after(target, trace);
    if (lookup.met_suspect_index()) context_.listeners().request_repair();
    return found;
  });
}

Result<std::optional<FoundRecord>> RepairingReader::find_max_timestamp(std::optional<ByteCount> max_batch_bytes) {
  TRY(context_.lifecycle().check_not_failed());
  return missing_files_.retry(
      [&] { return TimeLookup(segments_, context_.config(), max_batch_bytes).with_max_timestamp(); });
}

void RepairingReader::report_corruption(Offset from, std::string_view what) {
  if (reported_corruption_.exchange(true)) return;
  context_.logger().warn(
      "{}: a read from offset {} found corrupt data ({}). Run `cordwood verify` to locate it and `cordwood repair` to "
      "keep the readable records",
      context_.directory(), from, what);
}

}  // namespace cordwood::storage
