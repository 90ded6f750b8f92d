#include "broker/tiering/metadata/catalog_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/tiering/metadata/metadata_topic.h"
#include "broker/tiering/metadata/record_values.h"
#include "record/builder.h"

namespace cordwood::broker::tiering {
namespace {

using remote_log::kMetadataTopic;

constexpr DurationMs kMinShardPause{20};
constexpr DurationMs kMaxShardPause{1'000};
// Shorter failures are normal while leaders change.
constexpr DurationMs kQuietShardFailure{10'000};

std::string reading_of(PartitionId shard) {
  return fmt::format("read {}-{}", kMetadataTopic, shard);
}

Error shard_has_no_leader(PartitionId shard) {
  return {Errc::io, fmt::format("{}-{} does not exist yet, or has no leader", kMetadataTopic, shard)};
}

}  // namespace

CatalogLog::CatalogLog(Dependencies deps)
    : deps_(std::move(deps)),
      failures_(deps_.env.clock, deps_.env.logger),
      shards_(static_cast<std::size_t>(deps_.env.config.remote_log.metadata_topic_num_partitions)) {
  for (PartitionId id; id.value < std::ssize(shards_); ++id.value) {
    shard_at(id).waiting_for_end.emplace_back([this, id](const Result<void>&) {
      deps_.catalog.set_loaded(id);
      deps_.on_shard_loaded();
    });
  }
}

void CatalogLog::on_image(const metadata::Image& image) {
  const Result<void> checked = check_metadata_topic(deps_.env.config, image);
  if (std::exchange(has_wrong_count_, !checked) != !checked) {
    std::optional<TaskFailure> problem;
    if (!checked) problem = {checked.error().message(), deps_.env.clock.now()};
    if (problem) deps_.env.logger.error("Tiered storage is unavailable: {}", problem->message);
    deps_.catalog.set_topic_problem(std::move(problem));
  }
  const std::shared_ptr<const metadata::TopicState> topic = image.topic(kRemoteLogMetadataTopic);
  const bool was_deleted = topic_id_ && (!topic || topic->id != *topic_id_);
  topic_id_ = topic ? std::optional(topic->id) : std::nullopt;
  if (was_deleted) {
    deps_.env.logger.error(
        "{} was deleted. It is the only catalog of the remote segments. The brokers create it again and write back "
        "what they know, so keep them running until each tiered partition has logged that",
        kMetadataTopic);
  }
  for (PartitionId id; id.value < std::ssize(shards_); ++id.value) {
    if (was_deleted) replay_from_start(id);
    follow_leader(id, has_wrong_count_ ? nullptr : topic.get());
  }
  poll_soon();
}

void CatalogLog::follow_leader(PartitionId id, const metadata::TopicState* topic) {
  Shard& shard = shard_at(id);
  shard.paused_until = {};
  if (topic == nullptr || !topic->partitions.contains(id) || !topic->partitions.at(id).leader) {
    shard.address.reset();
    const Error error = shard_has_no_leader(id);
    deps_.catalog.set_problem(id, ReplayedCatalog::Problem{{error.message(), deps_.env.clock.now()}});
    return fail_writes(id, error);
  }
  if (!shard.address) deps_.catalog.set_problem(id, std::nullopt);
  const metadata::PartitionState& state = topic->partitions.at(id);
  shard.address = ShardAddress{topic->id, id, *state.leader, state.leader_epoch};
}

void CatalogLog::replay_from_start(PartitionId id) {
  Shard& shard = shard_at(id);
  shard.position = {};
  ++shard.replay;
  fail_writes(id, {Errc::io, fmt::format("{}-{} has lost records", kMetadataTopic, id)});
  for (auto& [position, wait] : std::exchange(shard.waits, {})) shard.waiting_for_end.push_back(std::move(wait.done));
  deps_.catalog.for_each_loaded([&](const remote_log::PartitionCatalog& catalog) {
    if (!catalog.empty() && deps_.catalog.shard_of(catalog.partition()) == id) lost_.insert(catalog.partition());
  });
  shard.waiting_for_end.emplace_back([this, id](const Result<void>&) {
    const auto is_in_shard = [&](const auto& partition) { return deps_.catalog.shard_of(partition) == id; };
    if (std::ranges::any_of(lost_, is_in_shard)) deps_.on_rewrite_possible();
  });
}

ShardAccess& CatalogLog::access_to(const ShardAddress& address) const {
  return address.leader == deps_.env.config.node_id || deps_.remote == nullptr ? deps_.local : *deps_.remote;
}

void CatalogLog::write(const remote_log::TopicIdPartition& partition,
                       std::span<const remote_log::MetadataRecord> records, Done done) {
  const PartitionId id = deps_.catalog.shard_of(partition);
  const Shard& shard = shard_at(id);
  if (!shard.address) return deps_.control.callback<Result<void>>(std::move(done))(shard_has_no_leader(id));
  record::BatchBuilder batch{record::BatchOptions{}};
  const TimestampMs now = deps_.env.clock.now();
  for (const remote_log::MetadataRecord& record : records) {
    const ByteVector value = remote_log::encode_record(record);
    batch.add(now, std::nullopt, BytesView(value));
  }
  auto on_appended = [this, id, replay = shard.replay, done = std::move(done)](const Result<Offset>& end) {
    if (!end) return done(end.error());
    if (replay != shard_at(id).replay || !shard_at(id).address) return done(shard_has_no_leader(id));
    shard_at(id).waits.emplace(*end, Wait{done, true});
    wake_waits(id);
  };
  access_to(*shard.address).append(*shard.address, batch.build(), std::move(on_appended));
}

void CatalogLog::catch_up(const remote_log::TopicIdPartition& partition, std::function<void()> done) {
  shard_at(deps_.catalog.shard_of(partition))
      .waiting_for_end.emplace_back([done = std::move(done)](const Result<void>&) { done(); });
  poll_soon();
}

// Posted, so that one request serves all who ask at the same time.
void CatalogLog::poll_soon() {
  if (std::exchange(is_poll_posted_, true)) return;
  deps_.control.post([this] {
    is_poll_posted_ = false;
    poll();
  });
}

void CatalogLog::poll() {
  const MonotonicNs now = deps_.env.clock.monotonic();
  std::map<NodeId, std::vector<ShardRead>> remote_reads;
  for (const Shard& shard : shards_) {
    if (!shard.address || now < shard.paused_until) continue;
    if (!shard.waiting_for_end.empty() && !shard.is_finding_end) find_end(shard.address->shard);
    if (shard.is_fetching) continue;
    const ShardRead read{*shard.address, shard.position};
    if (&access_to(read.address) == &deps_.local) {
      fetch({read});
    } else if (!fetching_from_.contains(read.address.leader)) {
      remote_reads[read.address.leader].push_back(read);
    }
  }
  for (auto& [leader, reads] : remote_reads) {
    fetching_from_.insert(leader);
    fetch(std::move(reads));
  }
}

void CatalogLog::find_end(PartitionId id) {
  Shard& shard = shard_at(id);
  shard.is_finding_end = true;
  auto on_end = [this, id, replay = shard.replay,
                 callers = std::exchange(shard.waiting_for_end, {})](const Result<Offset>& end) {
    Shard& asked = shard_at(id);
    asked.is_finding_end = false;
    if (end && replay == asked.replay) {
      for (const Done& done : callers) asked.waits.emplace(*end, Wait{done});
      if (asked.position >= *end) recover(id);
      wake_waits(id);
    } else {
      asked.waiting_for_end.insert(asked.waiting_for_end.begin(), callers.begin(), callers.end());
      if (!end) fail(id, end.error());
    }
    poll_soon();
  };
  access_to(*shard.address).find_offset(*shard.address, ShardBound::high_watermark, std::move(on_end));
}

void CatalogLog::fetch(std::vector<ShardRead> reads) {
  std::vector<std::uint64_t> replays;
  for (const ShardRead& read : reads) {
    shard_at(read.address.shard).is_fetching = true;
    replays.push_back(shard_at(read.address.shard).replay);
  }
  ShardAccess& access = access_to(reads.front().address);
  auto on_results = [this, reads, replays](std::vector<Result<ByteVector>> results) {
    for (std::size_t i = 0; i < reads.size(); ++i) on_fetched(reads[i], replays[i], std::move(results[i]));
    // The next fetch starts after the replays, so that it can include their shards.
    const NodeId leader = reads.front().address.leader;
    if (!fetching_from_.contains(leader)) return;
    deps_.disk.post(this, deps_.control.callback<>([this, leader] {
      fetching_from_.erase(leader);
      poll_soon();
    }));
  };
  access.fetch(std::move(reads), std::move(on_results));
}

void CatalogLog::on_fetched(const ShardRead& read, std::uint64_t replay, Result<ByteVector> batches) {
  const PartitionId id = read.address.shard;
  const bool is_current = replay == shard_at(id).replay;
  if (is_current && !batches && batches.error().code == Errc::out_of_range) return on_out_of_range(read, replay);
  if (is_current && batches && !batches->empty()) {
    return deps_.control.offload(
        deps_.disk, this, [this, from = read.from, bytes = std::move(*batches)] { return replay_batches(bytes, from); },
        [this, read, replay](const Replayed& replayed) {
          if (end_fetch(read.address.shard, replay)) on_replayed(read, replayed);
        });
  }
  if (!end_fetch(id, replay)) return;
  if (!batches) return fail(id, batches.error());
  if (shard_at(id).waiting_for_end.empty()) recover(id);
}

CatalogLog::Replayed CatalogLog::replay_batches(BytesView batches, Offset from) const {
  Replayed replayed;
  std::vector<remote_log::MetadataRecord> records;
  replayed.position = for_each_value(batches, from, [&](Offset offset, const Result<BytesView>& value) {
    Result<remote_log::MetadataRecord> record =
        value ? remote_log::decode_record(*value) : Result<remote_log::MetadataRecord>(value.error());
    if (record) {
      records.push_back(std::move(*record));
    } else if (!replayed.first_skipped) {
      replayed.first_skipped = Error{record.error().code, fmt::format("offset {}: {}", offset, record.error().what)};
    }
  });
  deps_.catalog.apply(records);
  return replayed;
}

// Skipping is safe: a segment that the catalog lacks is an error for readers, and nothing is deleted because of it.
void CatalogLog::on_replayed(const ShardRead& read, const Replayed& replayed) {
  const PartitionId id = read.address.shard;
  Shard& shard = shard_at(id);
  if (replayed.first_skipped && !std::exchange(shard.has_logged_skip, true)) {
    deps_.env.logger.warn("Skipping the unreadable records of {}-{}. Only brokers may write to it. The first is at {}",
                          kMetadataTopic, id, replayed.first_skipped->what);
  }
  if (replayed.position == read.from) {
    return fail(id, {Errc::io, fmt::format("{}-{} has no whole batch at offset {}", kMetadataTopic, id, read.from)});
  }
  shard.position = replayed.position;
  recover(id);
  wake_waits(id);
}

void CatalogLog::on_out_of_range(const ShardRead& read, std::uint64_t replay) {
  auto on_start = [this, read, replay](const Result<Offset>& start) {
    const PartitionId id = read.address.shard;
    if (!end_fetch(id, replay)) return;
    if (!start) return fail(id, start.error());
    if (read.from < *start) {
      deps_.env.logger.warn(
          "{}-{} starts at offset {}. Remote segments that only its deleted records described cannot be read or "
          "deleted. Keep retention.ms=-1 and retention.bytes=-1 on this topic",
          kMetadataTopic, id, *start);
      shard_at(id).position = *start;
      return wake_waits(id);
    }
    fail(id, shard_error(id, protocol::ErrorCode::OFFSET_OUT_OF_RANGE));
    if (read.from == *start) return;
    deps_.env.logger.error(
        "{}-{} was truncated below offset {}. The leaders of its partitions write back what they know", kMetadataTopic,
        id, read.from);
    replay_from_start(id);
  };
  access_to(read.address).find_offset(read.address, ShardBound::log_start, std::move(on_start));
}

bool CatalogLog::end_fetch(PartitionId id, std::uint64_t replay) {
  shard_at(id).is_fetching = false;
  poll_soon();
  return replay == shard_at(id).replay;
}

void CatalogLog::wake_waits(PartitionId id) {
  Shard& shard = shard_at(id);
  while (!shard.waits.empty() && shard.waits.begin()->first <= shard.position) {
    shard.waits.extract(shard.waits.begin()).mapped().done({});
  }
}

void CatalogLog::fail_writes(PartitionId id, const Error& error) {
  std::erase_if(shard_at(id).waits, [&](const auto& entry) {
    if (entry.second.is_write) deps_.control.callback<Result<void>>(entry.second.done)(error);
    return entry.second.is_write;
  });
}

// The pause is as long as the failure has lasted, so it doubles.
void CatalogLog::fail(PartitionId id, const Error& error) {
  Shard& shard = shard_at(id);
  const MonotonicNs now = deps_.env.clock.monotonic();
  if (!shard.failing_since) shard.failing_since = now;
  const DurationNs duration = now - *shard.failing_since;
  shard.paused_until = now + std::clamp(duration, to_ns(kMinShardPause), to_ns(kMaxShardPause));
  deps_.control.executor().schedule(shard.paused_until, [this] { poll_soon(); });

  const bool needs_operator = error.code != Errc::io && error.code != Errc::closed && error.code != Errc::out_of_range;
  deps_.catalog.set_problem(id, ReplayedCatalog::Problem{{error.message(), deps_.env.clock.now()}, needs_operator});
  if (needs_operator || duration >= to_ns(kQuietShardFailure)) failures_.failed(reading_of(id), error);
  if (duration >= to_ns(deps_.env.config.request_timeout_ms)) fail_writes(id, error);
}

void CatalogLog::recover(PartitionId id) {
  if (!std::exchange(shard_at(id).failing_since, std::nullopt)) return;
  deps_.catalog.set_problem(id, std::nullopt);
  failures_.recovered(reading_of(id));
}

}  // namespace cordwood::broker::tiering
