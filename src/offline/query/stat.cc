// stat DIR [TOPIC[:PARTITION]…]: what is in logs: records, keys, codecs, batches, producers, times; live and dead bytes by key.
#include <algorithm>
#include <map>
#include <unordered_map>

#include "command/command.h"
#include "command/help.h"
#include "command/remote_options.h"
#include "datadir/data_directory.h"
#include "datadir/record_walk.h"
#include "datadir/rendering.h"
#include "datadir/transaction_outcomes.h"
#include "offline/progress.h"
#include "offline/query/chosen_partitions.h"
#include "record/record_walk.h"
#include "storage/cleaner/key_hash.h"
#include "storage/log/retention.h"

namespace cordwood::offline {
namespace {

using cli::Options;
using cli::Session;

constexpr cli::OptionSpec kStatOptions[] = {
    {.name = "segments", .help = "also show statistics for each segment", .letter = 's'},
    {.name = "top", .argument = "N", .help = "show the N most frequent keys of each partition", .letter = 't'},
    cli::kRemoteStorageOption,
    cli::kRemoteConfigOption,
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kStatPositionals[] = {
    {.name = "DIR", .help = "log directory, comma-separated list of them, partition directory, or backup"},
    {.name = "TOPIC", .help = "topic name, prefix followed by *, or TOPIC:PARTITION (default: all topics except the "
                              "metadata log)", .required = false, .repeatable = true},
};
constexpr cli::Grammar kStatGrammar{.habit = cli::Habit::own, .options = kStatOptions, .positionals = kStatPositionals};

// Keys of one partition that are told apart at a time, and producers of anything.
constexpr std::size_t kStatMostKeys = 4'000'000;
constexpr std::size_t kStatMostProducers = 10'000;

struct StatTotals {
  std::int64_t segments = 0, batches = 0, control_batches = 0, transactional_batches = 0, records = 0, tombstones = 0, without_key = 0;
  std::int64_t aborted_records = 0, open_records = 0;  // both are included in `records`
  ByteCount bytes, damaged;
  ByteCount local_bytes;   // those of `bytes` that are on the disk
  ByteCount remote_bytes;  // of all segments in the catalog, whether they were read or not
  std::int64_t remote_segments = 0;
  ByteCount stored_compressed, inflated;  // records of compressed batches, as they lie and inflated
  ByteCount smallest_batch{INT64_MAX}, largest_batch;
  std::map<std::string, std::int64_t> batches_by_codec;
  std::map<std::int64_t, std::int64_t> records_by_producer;
  TimestampMs first_time{INT64_MAX}, last_time{INT64_MIN};
  TimestampMs previous_time{INT64_MIN};  // of the record before, for what is out of order
  std::int64_t out_of_order = 0, future = 0, without_time = 0;
  std::optional<Offset> first_offset, last_offset;

  void add_time(TimestampMs time, TimestampMs now) {
    if (time == kNoTimestamp) {
      ++without_time;
      return;
    }
    first_time = std::min(first_time, time);
    last_time = std::max(last_time, time);
    if (time < previous_time) ++out_of_order;
    if (time > now) ++future;
    previous_time = time;
  }
  // What comes behind this in the log. Of another log: `continues` is false.
  void add(const StatTotals& more, bool continues) {
    if (continues && more.first_seen && previous_time > *more.first_seen) ++out_of_order;
    if (!first_seen) first_seen = more.first_seen;
    segments += more.segments;
    batches += more.batches;
    control_batches += more.control_batches;
    transactional_batches += more.transactional_batches;
    records += more.records;
    aborted_records += more.aborted_records;
    open_records += more.open_records;
    tombstones += more.tombstones;
    without_key += more.without_key;
    bytes += more.bytes;
    damaged += more.damaged;
    local_bytes += more.local_bytes;
    remote_bytes += more.remote_bytes;
    remote_segments += more.remote_segments;
    stored_compressed += more.stored_compressed;
    inflated += more.inflated;
    smallest_batch = std::min(smallest_batch, more.smallest_batch);
    largest_batch = std::max(largest_batch, more.largest_batch);
    for (const auto& [codec, count] : more.batches_by_codec) batches_by_codec[codec] += count;
    for (const auto& [producer, count] : more.records_by_producer) {
      if (records_by_producer.size() < kStatMostProducers || records_by_producer.contains(producer)) records_by_producer[producer] += count;
    }
    first_time = std::min(first_time, more.first_time);
    last_time = std::max(last_time, more.last_time);
    if (more.previous_time.value != INT64_MIN) previous_time = more.previous_time;
    out_of_order += more.out_of_order;
    future += more.future;
    without_time += more.without_time;
    if (!continues) return;  // offsets of different logs have nothing to do with each other
    if (!first_offset) first_offset = more.first_offset;
    if (more.last_offset) last_offset = more.last_offset;
  }
  std::optional<TimestampMs> first_seen;  // the first record's time
};

struct StatKeyed {
  storage::KeyHash hash;
  std::int64_t size = 0;
  bool tombstone = false;
  TransactionOutcome outcome = TransactionOutcome::none;
  std::string key;  // with --top only
};

struct StatPart {
  StatTotals totals;
  std::vector<StatKeyed> keyed;
  std::optional<Error> error;
  std::vector<Damage> damage;
};

class StatWork {
 public:
  StatWork(const storage::KeyHasher& hasher, TransactionOutcomes& outcomes, TimestampMs now, bool keeps_keys)
      : hasher_(hasher), outcomes_(outcomes), now_(now), keeps_keys_(keeps_keys) {}

  StatPart operator()(const Piece& piece) const {
    StatPart part;
    part.totals.bytes = piece.end - piece.from;
    if (!piece.on_disk().remote) part.totals.local_bytes = part.totals.bytes;
    if (piece.is_first_of_segment) part.totals.segments = 1;
    auto damage = walk_entries(*piece.file, piece.from, piece.end, piece.on_disk().base_offset,
                               [&](BytesView entry, const record::EntryInfo& info, FilePosition position) {
                                 const auto outcome = outcomes_.of(*piece.partition, info.header ? &*info.header : nullptr);
                                 if (const auto read = entry_of(entry, info, outcome, part); !read) {
                                   part.damage.push_back({position, info.size, read.error().what});
                                 }
                                 return record::Walk::go_on;
                               });
    if (damage) {
      part.damage.insert(part.damage.end(), damage->begin(), damage->end());
    } else {
      part.error = damage.error();
    }
    for (const Damage& one : part.damage) part.totals.damaged += one.size;
    return part;
  }

 private:
  Result<void> entry_of(BytesView entry, const record::EntryInfo& info, TransactionOutcome outcome,
                        StatPart& part) const {
    StatTotals& t = part.totals;
    ++t.batches;
    t.smallest_batch = std::min(t.smallest_batch, info.size);
    t.largest_batch = std::max(t.largest_batch, info.size);
    if (!t.first_offset) t.first_offset = info.base_offset;
    t.last_offset = info.last_offset;
    const record::BatchHeader* header = info.header ? &*info.header : nullptr;
    if (header != nullptr) {
      const auto codec = record::codec_from_bits(header->codec_bits());
      ++t.batches_by_codec[codec ? record::to_string(*codec) : "unknown"];
      if (header->is_transactional()) ++t.transactional_batches;
      if (header->is_control()) {
        ++t.control_batches;
        return {};
      }
      if (header->has_producer_id()) t.records_by_producer[header->producer_id] += header->record_count;
    } else {
      ++t.batches_by_codec["legacy"];
    }
    ByteCount plain{0};
    TRY(walk_records_of(entry, info, [&](const record::RecordView& record) {
      const std::size_t bytes = (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
      plain += ByteCount{static_cast<std::int64_t>(bytes)};
      ++t.records;
      if (outcome == TransactionOutcome::aborted) ++t.aborted_records;
      if (outcome == TransactionOutcome::open) ++t.open_records;
      if (!t.first_seen && record.timestamp != kNoTimestamp) t.first_seen = record.timestamp;
      t.add_time(record.timestamp, now_);
      if (!record.value) ++t.tombstones;
      if (!record.key) {
        ++t.without_key;
        return record::Walk::go_on;
      }
      StatKeyed& keyed = part.keyed.emplace_back();
      keyed.hash = hasher_(*record.key);
      keyed.size = static_cast<std::int64_t>(bytes);
      keyed.tombstone = !record.value;
      keyed.outcome = outcome;
      if (keeps_keys_) keyed.key = std::string(as_text(*record.key).substr(0, 200));
      return record::Walk::go_on;
    }));
    if (header != nullptr && header->codec_bits() != 0) {
      t.stored_compressed += info.size;
      t.inflated += plain;
    }
    return {};
  }

  const storage::KeyHasher& hasher_;
  TransactionOutcomes& outcomes_;
  const TimestampMs now_;
  const bool keeps_keys_;
};

// The last record of each key of one partition: what a complete compaction would leave.
class StatKeys {
 public:
  explicit StatKeys(std::size_t top) : top_(top) {}

  void add(StatKeyed&& keyed) {
    // Neither replaces the value of its key. Compaction removes an aborted record and keeps an open one.
    if (keyed.outcome == TransactionOutcome::aborted || keyed.outcome == TransactionOutcome::open) {
      (keyed.outcome == TransactionOutcome::aborted ? dead_ : live_) += keyed.size;
      return;
    }
    auto at = last_.find(keyed.hash.low);
    if (at == last_.end()) {
      if (last_.size() >= kStatMostKeys) {
        beyond_ += keyed.size;
        return;
      }
      at = last_.emplace(keyed.hash.low, Last{}).first;
    } else {
      dead_ += at->second.size;
      live_ -= at->second.size;
    }
    Last& last = at->second;
    last.size = keyed.size;
    last.tombstone = keyed.tombstone;
    ++last.count;
    live_ += keyed.size;
    if (top_ > 0) offer(keyed, last.count);
  }
  std::size_t keys() const { return last_.size(); }
  std::int64_t live() const { return live_; }
  std::int64_t dead() const { return dead_; }
  std::int64_t beyond() const { return beyond_; }  // bytes of keys that did not fit into memory
  std::size_t deleted() const {
    return static_cast<std::size_t>(std::ranges::count_if(last_, [](const auto& entry) { return entry.second.tombstone; }));
  }
  std::vector<std::pair<std::string, std::int64_t>> top() const {
    std::vector<std::pair<std::string, std::int64_t>> sorted;
    for (const auto& [hash, entry] : candidates_) sorted.push_back(entry);
    std::ranges::stable_sort(sorted, [](const auto& a, const auto& b) { return a.second != b.second ? a.second > b.second : a.first < b.first; });
    if (sorted.size() > top_) sorted.resize(top_);
    return sorted;
  }

 private:
  struct Last {
    std::int64_t size = 0;
    std::int64_t count = 0;
    bool tombstone = false;
  };
  // A key gets into the list when its count passes that of the least of them: with its next record then.
  void offer(StatKeyed& keyed, std::int64_t count) {
    if (const auto known = candidates_.find(keyed.hash.low); known != candidates_.end()) {
      known->second.second = count;
      return;
    }
    if (candidates_.size() < top_) {
      candidates_.emplace(keyed.hash.low, std::pair(std::move(keyed.key), count));
      return;
    }
    const auto least = std::ranges::min_element(candidates_, {}, [](const auto& entry) { return entry.second.second; });
    if (least->second.second >= count) return;
    candidates_.erase(least);
    candidates_.emplace(keyed.hash.low, std::pair(std::move(keyed.key), count));
  }

  const std::size_t top_;
  std::unordered_map<std::uint64_t, Last> last_;
  std::map<std::uint64_t, std::pair<std::string, std::int64_t>> candidates_;
  std::int64_t live_ = 0, dead_ = 0, beyond_ = 0;
};

class StatReport {
 public:
  StatReport(Session& session, const ChosenPartitions& chosen, Progress& progress, std::size_t top, bool per_segment,
             bool json)
      : session_(session), chosen_(chosen), progress_(progress), top_(top), per_segment_(per_segment), json_(json) {}

  void take(const Piece& piece, StatPart part) {
    progress_.advance(piece.end - piece.from);
    if (partition_ != piece.partition) {
      end_partitions_before(piece.partition);
      partition_ = piece.partition;
      keys_ = std::make_unique<StatKeys>(top_);
    }
    if (piece.is_first_of_segment) end_segment();
    segment_base_ = piece.on_disk().base_offset;
    tell_damage(piece, part);
    for (StatKeyed& keyed : part.keyed) keys_->add(std::move(keyed));
    segment_.add(part.totals, true);
    of_partition_.add(part.totals, true);
  }
  bool has_failed() const { return has_failed_; }  // something could not be read
  void finish() {
    end_partitions_before(nullptr);
    for (const auto& [topic, totals] : by_topic_) {
      if (partitions_of_[topic] > 1) print("topic", topic, totals, nullptr);
    }
    if (by_topic_.size() > 1) print("directory", "all", all_, nullptr);
  }

 private:
  void end_segment() {
    if (per_segment_ && segment_.segments > 0) {
      print("segment", fmt::format("{} segment {}", partition_->partition.to_string(), segment_base_), segment_, nullptr);
    }
    segment_ = {};
  }

  remote_log::CatalogTotals remote_totals(const PartitionOnDisk& partition) const {
    const TieredLog* log = chosen_.tier.log_in(partition.directory);
    if (log == nullptr) return {};
    const auto catalog = chosen_.tier.segments_of(*log);
    if (catalog) return (*catalog)->totals();
    session_.err.print("cordwood stat: the remote size of {} is unknown: {}\n", partition.partition.to_string(),
                       catalog.error().message());
    return {};
  }

  // A partition of which nothing was read is shown only if it has remote segments.
  void end_partitions_before(const PartitionOnDisk* next) {
    for (; ended_ < chosen_.partitions.size() && chosen_.partitions[ended_] != next; ++ended_) {
      const remote_log::CatalogTotals remote = remote_totals(*chosen_.partitions[ended_]);
      if (partition_ == nullptr && remote.segments == 0) continue;
      if (partition_ == nullptr) keys_.reset();
      partition_ = chosen_.partitions[ended_];
      of_partition_.remote_bytes = remote.size;
      of_partition_.remote_segments = remote.segments;
      end_partition();
    }
  }

  void end_partition() {
    end_segment();
    print("partition", partition_->partition.to_string(), of_partition_, keys_.get());
    const std::string& topic = partition_->partition.topic;
    by_topic_[topic].add(of_partition_, false);
    ++partitions_of_[topic];
    all_.add(of_partition_, false);
    of_partition_ = {};
    partition_ = nullptr;
  }

  void tell_damage(const Piece& piece, const StatPart& part) {
    const std::string file = piece.partition->name_of(piece.on_disk());
    if (!part.damage.empty() || part.error) progress_.clear();
    for (const Damage& damage : part.damage) {
      session_.err.print("cordwood stat: skipped {} bytes of {} at position {}: {}\n", damage.size, file, damage.position, damage.why);
    }
    if (!part.error) return;
    session_.err.print("cordwood stat: skipped part of {}: {}\n", file, part.error->message());
    has_failed_ = true;
  }

  void print(const char* level, const std::string& name, const StatTotals& t, const StatKeys* keys) {
    progress_.clear();
    json_ ? print_json(level, name, t, keys) : print_text(name, t, keys);
  }

  void print_text(const std::string& name, const StatTotals& t, const StatKeys* keys) {
    cli::Output& out = session_.out;
    out.print("{}\n", name);
    out.print("  size         {} in {}, {}\n", human_size(t.bytes), counted(t.segments, "segment"), counted(t.batches, "batch", "batches"));
    if (t.remote_segments > 0) {
      out.print("  tiers        {} local, {} remote in {}\n", human_size(t.local_bytes), human_size(t.remote_bytes),
                counted(t.remote_segments, "segment"));
    }
    if (t.first_offset) out.print("  offsets      {} to {}\n", *t.first_offset, *t.last_offset);
    out.print("  records      {} ({} with a null value, {} with a null key)\n", t.records, t.tombstones, t.without_key);
    if (t.control_batches + t.transactional_batches > 0) {
      out.print("  transactions {} batches, including {} markers\n", t.transactional_batches, t.control_batches);
    }
    if (t.transactional_batches > 0) {
      out.print("  outcomes     {} committed or outside transactions, {} aborted, {} open\n",
                counted(t.records - t.aborted_records - t.open_records, "record"), t.aborted_records, t.open_records);
    }
    if (t.batches > 0) {
      out.print("  batches      {} to {} bytes, {:.1f} records on average\n", t.smallest_batch, t.largest_batch,
                static_cast<double>(t.records) / static_cast<double>(std::max<std::int64_t>(1, t.batches - t.control_batches)));
    }
    for (const auto& [codec, count] : t.batches_by_codec) out.print("  codec        {}: {}\n", codec, counted(count, "batch", "batches"));
    if (t.stored_compressed > ByteCount{0}) {
      out.print("  compression  {} bytes of keys and values stored in {} bytes (ratio {:.2f})\n", t.inflated, t.stored_compressed,
                static_cast<double>(t.inflated.value) / static_cast<double>(t.stored_compressed.value));
    }
    if (t.last_time.value != INT64_MIN) {
      out.print("  timestamps   {} to {} ({} out of order, {} in the future, {} missing)\n", storage::describe_time(t.first_time),
                storage::describe_time(t.last_time), t.out_of_order, t.future, t.without_time);
    }
    if (!t.records_by_producer.empty()) out.print("  producers    {}\n", t.records_by_producer.size());
    if (keys != nullptr && keys->keys() > 0) {
      out.print("  keys         {} distinct, {} deleted; {} bytes live, {} bytes superseded\n", keys->keys(), keys->deleted(), keys->live(), keys->dead());
      if (keys->beyond() > 0) out.print("               too many distinct keys to track: {} bytes are not included above\n", keys->beyond());
      for (const auto& [key, count] : keys->top()) {
        std::string shown;
        append_escaped(shown, as_bytes(key));
        out.print("  top key      {}: {}\n", shown, counted(count, "record"));
      }
    }
    if (t.damaged > ByteCount{0}) out.print("  corrupt      {} bytes\n", t.damaged);
  }

  void print_json(const char* level, const std::string& name, const StatTotals& t, const StatKeys* keys) {
    std::string out;
    JsonLine line(out);
    line.text("level", level).text("name", name).number("size_bytes", t.bytes.value).number("segments", t.segments);
    line.number("batches", t.batches).number("control_batches", t.control_batches).number("transactional_batches", t.transactional_batches);
    line.number("records", t.records).number("tombstones", t.tombstones).number("records_without_key", t.without_key);
    line.number("committed_records", t.records - t.aborted_records - t.open_records);
    line.number("aborted_records", t.aborted_records).number("open_records", t.open_records);
    line.optional("first_offset", t.first_offset ? std::optional(t.first_offset->value) : std::nullopt);
    line.optional("last_offset", t.last_offset ? std::optional(t.last_offset->value) : std::nullopt);
    if (t.batches > 0) line.number("smallest_batch_bytes", t.smallest_batch.value).number("largest_batch_bytes", t.largest_batch.value);
    std::string codecs;
    JsonLine inner(codecs);
    for (const auto& [codec, count] : t.batches_by_codec) inner.number(codec, count);
    inner.end_inner();
    line.raw("batches_by_codec", codecs);
    line.number("compressed_bytes", t.stored_compressed.value).number("inflated_bytes", t.inflated.value);
    if (t.last_time.value != INT64_MIN) line.number("first_timestamp_ms", t.first_time.value).number("last_timestamp_ms", t.last_time.value);
    line.number("out_of_order", t.out_of_order).number("future", t.future).number("without_timestamp", t.without_time);
    std::string producers;
    JsonLine each(producers);
    for (const auto& [producer, count] : t.records_by_producer) each.number(fmt::format("{}", producer), count);
    each.end_inner();
    line.raw("records_by_producer", producers);
    if (keys != nullptr) {
      line.number("keys", static_cast<std::int64_t>(keys->keys())).number("deleted_keys", static_cast<std::int64_t>(keys->deleted()));
      line.number("live_bytes", keys->live()).number("dead_bytes", keys->dead()).number("bytes_of_further_keys", keys->beyond());
      std::string top = "[";
      for (const auto& [key, count] : keys->top()) {
        if (top.size() > 1) top += ',';
        JsonLine one(top);
        one.text("key", key).number("records", count);
        one.end_inner();
      }
      line.raw("top_keys", top + "]");
    }
    line.number("damaged_bytes", t.damaged.value).number("local_bytes", t.local_bytes.value);
    line.number("remote_bytes", t.remote_bytes.value).number("remote_segments", t.remote_segments);
    line.end();
    session_.out.write(out);
  }

  Session& session_;
  const ChosenPartitions& chosen_;
  Progress& progress_;
  const std::size_t top_;
  const bool per_segment_;
  const bool json_;
  bool has_failed_ = false;
  const PartitionOnDisk* partition_ = nullptr;
  std::size_t ended_ = 0;  // of the chosen partitions
  Offset segment_base_;
  std::unique_ptr<StatKeys> keys_;
  StatTotals segment_, of_partition_, all_;
  std::map<std::string, StatTotals> by_topic_;
  std::map<std::string, int> partitions_of_;
};

Result<int> stat_directory(const Options& options, Session& session) {
  const auto top = options.long_value("top");
  if (!top) return Error{Errc::invalid, top.error().message};
  const ChosenPartitions chosen = TRY(open_chosen(session, "stat", options));
  PiecePlan plan(session.files, chosen.partitions);
  Progress progress(session, "stat", plan.total());
  const std::int64_t wanted = std::clamp<std::int64_t>((*top).value_or(0), 0, 1000);
  StatReport report(session, chosen, progress, static_cast<std::size_t>(wanted), options.has("segments"), options.has("json"));
  const storage::KeyHasher hasher(session.random);
  TransactionOutcomes outcomes(session.files, std::nullopt, session.interrupted);
  for_each_piece(plan, walking_threads(), session.interrupted, StatWork(hasher, outcomes, session.clock.now(), wanted > 0),
                 [&](const Piece& piece, StatPart part) {
                   report.take(piece, std::move(part));
                   return session.out.failed() ? record::Walk::stop : record::Walk::go_on;
                 });
  report.finish();
  for (const std::string& warning : plan.warnings()) session.err.print("cordwood stat: skipped: {}\n", warning);
  if (const std::optional<Error> error = outcomes.error()) {
    session.err.print("cordwood stat: transactions count as open if their marker cannot be read: {}\n", error->message());
    return 2;
  }
  return chosen.are_readable() && plan.is_complete() && !report.has_failed() ? 0 : 2;
}

int run_stat(const cli::Command& self, const cli::Words& words, Session& session) { return cli::run_own(self, words, session, stat_directory); }

}  // namespace

extern const cli::Command stat_command{
    .name = "stat",
    .summary = "show statistics on records, keys, compression, producers and timestamps",
    .details = "Live bytes belong to the latest record of each key. Superseded bytes belong to older records and to "
               "aborted transactions, and a complete compaction would remove them.\n"
               "Empty partitions are not shown. Partitions that are not in the directory are named on stderr.\n"
               "The remote records of a tiered topic are included if --remote-storage or --config names its store.",
    .grammar = &kStatGrammar,
    .run = run_stat,
};

}  // namespace cordwood::offline
