#include "broker/metadata/controller/adoption_survey.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "broker/common/key_partition.h"
#include "broker/metadata/topic_name.h"
#include "record/record.h"
#include "storage/producer/producer_state.h"
#include "storage/segment/resuming_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::broker::metadata {
namespace {

constexpr std::int64_t kFirstImplausibleProducerId = std::int64_t{1} << 62;
constexpr std::int64_t kSurveyedIdBlockSize = 1000;
// No checksum covers the leader epoch of a batch, and elections must be able to count on from it.
constexpr std::int32_t kFirstImplausibleLeaderEpoch = 1 << 30;
constexpr std::int32_t kDefaultCoordinatorPartitions = 50;
constexpr std::int32_t kMaxInferredPartitions = 10'000;
// A wrong count places a key correctly by chance about once in `count` times, so a few keys settle the question.
constexpr std::size_t kSampledKeysPerPartition = 20;

using VisitSurveyedBatch =
    std::function<Result<record::Walk>(const io::File&, const storage::BatchInfo&, const record::BatchHeader&)>;

// Visits the v2 batches of all segments, including those of a compaction that the next start will complete.
Result<void> for_each_batch_header(io::FileSystem& fs, const io::Path& directory, const VisitSurveyedBatch& visit) {
  for (const io::DirectoryEntry& entry : TRY(fs.list(directory))) {
    const storage::SegmentFileName name = storage::parse_segment_file_name(entry.name);
    const bool is_live =
        name.state == storage::SegmentFileState::current || name.state == storage::SegmentFileState::swap;
    if (entry.kind != io::DirectoryEntry::Kind::file || name.kind != storage::SegmentFileKind::log) continue;
    if (!name.offset || !is_live) continue;
    const std::shared_ptr<io::File> log = TRY(fs.open(io::join(directory, entry.name), io::OpenMode::read));
    const FilePosition end{TRY(log->size()).value};
    storage::ResumingScan scan(*log, FilePosition{0}, end, *name.offset);
    while (const std::optional<storage::BatchInfo> batch = TRY(scan.next())) {
      if (batch->magic != 2) continue;
      if (TRY(visit(*log, *batch, scan.header())) == record::Walk::stop) return {};
    }
  }
  return {};
}

// Every record key of both coordinators starts with an int16 type and the group id or transactional id.
std::optional<std::string> coordinator_key_of(BytesView key) {
  constexpr std::size_t kPrefixSize = 4;
  if (key.size() < kPrefixSize) return std::nullopt;
  const auto length = load_be<std::int16_t>(key, 2);
  if (length < 0 || key.size() - kPrefixSize < static_cast<std::size_t>(length)) return std::nullopt;
  return std::string(as_text(key.subspan(kPrefixSize, static_cast<std::size_t>(length))));
}

Result<std::set<std::string>> sample_coordinator_keys(io::FileSystem& fs, const io::Path& directory) {
  std::set<std::string> keys;
  const auto next_step = [&] {
    return keys.size() < kSampledKeysPerPartition ? record::Walk::go_on : record::Walk::stop;
  };
  const auto add_key = [&](const record::RecordView& record) {
    if (auto key = coordinator_key_of(record.key.value_or(BytesView()))) keys.insert(*std::move(key));
    return next_step();
  };
  ByteVector bytes;
  const auto add_batch = [&](const io::File& log, const storage::BatchInfo& info,
                             const record::BatchHeader& header) -> Result<record::Walk> {
    if (header.is_control()) return record::Walk::go_on;
    bytes.resize(static_cast<std::size_t>(info.size.value));
    bytes.resize(TRY(log.read_at(info.position, bytes)));
    const Result<record::BatchView> batch = record::BatchView::parse(bytes);
    if (!batch || !batch->crc_is_valid() || !record::for_each_record(*batch, add_key)) return record::Walk::go_on;
    return next_step();
  };
  TRY(for_each_batch_header(fs, directory, add_batch));
  return keys;
}

}  // namespace

std::int64_t producer_id_after(std::int64_t used, std::int64_t next) {
  return used < kFirstImplausibleProducerId ? std::max(next, used + 1) : next;
}

std::int64_t producer_id_block_start(std::int64_t next) {
  if (next >= kFirstImplausibleProducerId) return next;
  return (next + kSurveyedIdBlockSize - 1) / kSurveyedIdBlockSize * kSurveyedIdBlockSize;
}

Result<PartitionSurvey> survey_partition(io::FileSystem& fs, const io::Path& directory) {
  PartitionSurvey survey;
  survey.next_producer_id = next_producer_id_in_snapshots(fs, directory);
  const auto add_batch = [&](const io::File&, const storage::BatchInfo& info,
                             const record::BatchHeader& header) -> Result<record::Walk> {
    survey.next_producer_id = producer_id_after(header.producer_id, survey.next_producer_id);
    if (info.leader_epoch < kFirstImplausibleLeaderEpoch) {
      survey.highest_leader_epoch = std::max(survey.highest_leader_epoch, info.leader_epoch);
    }
    return record::Walk::go_on;
  };
  TRY(for_each_batch_header(fs, directory, add_batch));
  return survey;
}

std::int64_t next_producer_id_in_snapshots(io::FileSystem& fs, const io::Path& directory) {
  std::int64_t next = 0;
  const auto entries = fs.list(directory);
  if (!entries) return next;
  for (const io::DirectoryEntry& entry : *entries) {
    const storage::SegmentFileName name = storage::parse_segment_file_name(entry.name);
    if (name.kind != storage::SegmentFileKind::snapshot || name.state != storage::SegmentFileState::current) continue;
    const auto producers = storage::read_producer_snapshot(fs, io::join(directory, entry.name));
    if (!producers) continue;  // The log cannot load it either.
    for (const storage::ProducerEntry& producer : *producers) next = producer_id_after(producer.producer_id, next);
  }
  return next;
}

Result<std::int32_t> infer_coordinator_partition_count(io::FileSystem& fs,
                                                       const std::map<std::int32_t, io::Path>& directories) {
  std::vector<std::pair<std::string, PartitionId>> samples;
  for (const auto& [index, directory] : directories) {
    for (const std::string& key : TRY(sample_coordinator_keys(fs, directory))) {
      samples.emplace_back(key, PartitionId{index});
    }
  }
  const std::int32_t min_count = directories.rbegin()->first + 1;
  if (samples.empty()) return min_count;

  const auto keys_found_with = [&](std::int32_t count) {
    return std::ranges::count_if(samples, [&](const auto& sample) {
      return coordinator::partition_of_key(sample.first, count) == sample.second;
    });
  };
  std::int32_t best = std::max(min_count, kDefaultCoordinatorPartitions);
  auto best_found = keys_found_with(best);
  for (std::int32_t count = min_count; count <= kMaxInferredPartitions && best_found < std::ssize(samples); ++count) {
    if (const auto found = keys_found_with(count); found > best_found) {
      best = count;
      best_found = found;
    }
  }
  return best;
}

}  // namespace cordwood::broker::metadata
