#include "remote_log/layouts/local_tiered_layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "remote_log/layouts/segment_objects.h"
#include "remote_log/layouts/upload.h"

namespace cordwood::remote_log {
namespace {

constexpr std::array<std::string_view, 5> kRequiredTieredFiles = {".log", ".index", ".timeindex", ".snapshot",
                                                                  ".leader_epoch_checkpoint"};

const char* tiered_file_suffix(Companion which) {
  switch (which) {
    case Companion::offset_index:
      return ".index";
    case Companion::time_index:
      return ".timeindex";
    case Companion::txn_index:
      return ".txnindex";
    case Companion::producer_snapshot:
      return ".snapshot";
    case Companion::leader_epochs:
      return ".leader_epoch_checkpoint";
  }
  return "";
}

// The key without its suffix.
std::string tiered_file_stem(const TopicIdPartition& partition, Offset base_offset, Uuid id) {
  return fmt::format("{}-{}/{}", partition.name.to_string(), partition.topic_id.to_string(),
                     segment_file_stem(base_offset, id));
}

std::string tiered_file_stem(const RemoteSegment& segment) {
  return tiered_file_stem(segment.partition, segment.base_offset, segment.id);
}

std::optional<TopicIdPartition> parse_tiered_directory(std::string_view name) {
  const std::optional<Uuid> topic_id = take_last_uuid(name, '-');
  const std::optional<PartitionId> partition = take_last_partition(name, '-');
  if (!topic_id || !partition) return std::nullopt;
  return TopicIdPartition{*topic_id, {std::string(name), *partition}};
}

class LocalTieredSegment final : public StoredSegment {
 public:
  LocalTieredSegment(ObjectStore& objects, std::string stem, ByteCount size, bool needs_txn_index)
      : objects_(objects), stem_(std::move(stem)), size_(size), needs_txn_index_(needs_txn_index) {}

  ByteCount size() const override { return size_; }
  ByteCount chunk_size() const override { return {1}; }

  Result<void> read_log(FilePosition position, MutableBytesView into, const std::stop_token& stop) const override {
    const std::string key = stem_ + ".log";
    TRY(check_log_range(key, size_, position, into));
    return read_object_range(objects_, key, position, into, stop);
  }

  Result<std::optional<ByteVector>> read_companion(Companion which, const std::stop_token& stop) const override {
    const bool is_txn_index = which == Companion::txn_index;
    const std::string key = stem_ + tiered_file_suffix(which);
    Result<ByteVector> bytes = objects_.read_all(key, max_companion_size(which, size_), stop);
    if (bytes && bytes->empty() && is_txn_index && needs_txn_index_) {
      return Error{Errc::corrupt, fmt::format("{}/{} is truncated: it is empty", objects_.location(), key)};
    }
    if (bytes) return std::optional(std::move(*bytes));
    if (is_txn_index && !needs_txn_index_ && bytes.error().code == Errc::not_found) return std::optional<ByteVector>();
    return bytes.error();
  }

 private:
  ObjectStore& objects_;
  const std::string stem_;
  const ByteCount size_;
  const bool needs_txn_index_;
};

class LocalTieredLayout final : public SegmentStore {
 public:
  LocalTieredLayout(std::shared_ptr<ObjectStore> objects, const StoreEnvironment& environment)
      : objects_(std::move(objects)), gate_(*objects_, environment.memory) {}

  std::string location() const override {
    const std::string root = objects_->location();
    return io::file_name(root) == kLocalTieredRoot ? std::string(io::parent_of(root)) : root;
  }

  std::vector<std::string> keys(const RemoteSegment& segment) const override {
    const std::string stem = tiered_file_stem(segment);
    std::vector<std::string> keys;
    for (const std::string_view suffix : kRequiredTieredFiles) keys.push_back(stem + std::string(suffix));
    if (!segment.txn_index_empty) keys.push_back(stem + tiered_file_suffix(Companion::txn_index));
    return keys;
  }

  // A segment that has all required files must not lack its transaction index. That index is therefore written before
  // the last of them, and deleted after the first.
  Result<std::optional<ByteVector>> upload(const RemoteSegment& segment, const storage::ClosedSegment& source,
                                           const std::stop_token& stop) override {
    const std::string stem = tiered_file_stem(segment);
    const auto put = [&](Companion which, BytesView bytes) {
      return upload_object(gate_, stem + tiered_file_suffix(which), bytes, stop);
    };
    const storage::SegmentCompanions& companions = source.companions;
    TRY(upload_log(gate_, stem + ".log", source, {}, stop));
    if (companions.txn_index) TRY(put(Companion::txn_index, *companions.txn_index));
    TRY(put(Companion::offset_index, companions.offset_index));
    TRY(put(Companion::time_index, companions.time_index));
    TRY(put(Companion::producer_snapshot, companions.producer_snapshot));
    TRY(put(Companion::leader_epochs, companions.leader_epochs));
    return std::optional<ByteVector>();
  }

  Result<void> remove(const RemoteSegment& segment, const std::stop_token& stop) override {
    const std::string stem = tiered_file_stem(segment);
    for (const std::string_view suffix : kRequiredTieredFiles) TRY(objects_->remove(stem + std::string(suffix), stop));
    // Kafka also uploads an empty transaction index.
    return objects_->remove(stem + tiered_file_suffix(Companion::txn_index), stop);
  }

  Result<std::shared_ptr<const StoredSegment>> open(const RemoteSegment& segment,
                                                    const std::stop_token& /*stop*/) override {
    return open_files(tiered_file_stem(segment), segment.size, !segment.txn_index_empty);
  }

  Result<std::vector<ListedSegment>> list(const std::optional<std::string>& topic,
                                          const std::stop_token& stop) override {
    const KeyScheme scheme{.parse_directory = parse_tiered_directory,
                           .required_suffixes = kRequiredTieredFiles,
                           .optional_suffix = tiered_file_suffix(Companion::txn_index)};
    return list_segments(*objects_, scheme, topic, stop);
  }

  Result<std::shared_ptr<const StoredSegment>> open_listed(const ListedSegment& segment,
                                                           const std::stop_token& /*stop*/) override {
    const std::string stem = tiered_file_stem(segment.partition, segment.base_offset, segment.id);
    const auto find = [&](const char* suffix) {
      return std::ranges::find(segment.objects, stem + suffix, &ObjectInfo::key);
    };
    const auto log = find(".log");
    if (log == segment.objects.end()) {
      return Error{Errc::not_found, fmt::format("{}/{}.log does not exist", objects_->location(), stem)};
    }
    const auto txn_index = find(tiered_file_suffix(Companion::txn_index));
    return open_files(stem, log->size, txn_index != segment.objects.end() && txn_index->size.value > 0);
  }

 private:
  std::shared_ptr<const StoredSegment> open_files(std::string stem, ByteCount size, bool needs_txn_index) const {
    return std::make_shared<LocalTieredSegment>(*objects_, std::move(stem), size, needs_txn_index);
  }

  const std::shared_ptr<ObjectStore> objects_;
  UploadGate gate_;
};

}  // namespace

std::unique_ptr<SegmentStore> make_local_tiered_layout(std::shared_ptr<ObjectStore> objects,
                                                       const StoreEnvironment& environment) {
  return std::make_unique<LocalTieredLayout>(std::move(objects), environment);
}

}  // namespace cordwood::remote_log
