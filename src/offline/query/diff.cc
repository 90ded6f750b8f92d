// diff A B [TOPIC[:PARTITION]…]: which records of two directories differ, offset by offset. How they are batched, compressed and
// led does not count, unless --bytes asks for the batches themselves.
#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <tuple>

#include "base/mutex.h"
#include "base/parallel.h"
#include "base/random.h"
#include "command/command.h"
#include "command/help.h"
#include "command/remote_options.h"
#include "datadir/data_directory.h"
#include "datadir/record_walk.h"
#include "datadir/rendering.h"
#include "datadir/unserved_partitions.h"
#include "offline/progress.h"
#include "offline/remote/offline_tier.h"
#include "offline/remote/store_option.h"
#include "storage/cleaner/key_hash.h"

namespace cordwood::offline {
namespace {

using cli::Options;
using cli::Session;

constexpr cli::OptionSpec kDiffOptions[] = {
    {.name = "bytes", .help = "compare batches byte by byte instead of comparing records", .letter = 'b'},
    {.name = "limit", .argument = "N", .help = "print at most this many differences per partition", .letter = 'n', .default_text = "20"},
    cli::kRemoteStorageOption,
    cli::kRemoteConfigOption,
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kDiffPositionals[] = {
    {.name = "A", .help = "log directory, comma-separated list of them, or partition directory"},
    {.name = "B", .help = "directory to compare it with, in the same form"},
    {.name = "TOPIC", .help = "topic name, prefix followed by *, or TOPIC:PARTITION (default: all topics)", .required = false, .repeatable = true},
};
constexpr cli::Grammar kDiffGrammar{.habit = cli::Habit::own, .options = kDiffOptions, .positionals = kDiffPositionals};

// What is compared: of a record its parts, of a batch (--bytes) its bytes as one.
struct DiffItem {
  Offset offset;
  std::int64_t timestamp = 0;
  std::uint64_t key = 0;
  std::uint64_t value = 0;
  std::uint64_t headers = 0;
  bool operator==(const DiffItem&) const = default;
};

// The items of one partition in the order of the log, a piece at a time.
class DiffStream {
 public:
  // `advance` is told of each piece that was read, on whichever thread.
  using Advance = std::function<void(ByteCount)>;
  DiffStream(io::FileSystem& fs, const PartitionOnDisk* partition, const storage::KeyHasher& hasher, bool bytes, Advance advance)
      : plan_(fs, {partition}), hasher_(hasher), bytes_(bytes), advance_(std::move(advance)) {}

  const DiffItem* peek() {
    while (at_ == items_.size() && fill()) {
    }
    return at_ < items_.size() ? &items_[at_] : nullptr;
  }
  void pop() { ++at_; }
  ByteCount damaged() const { return damaged_; }
  const std::vector<std::string>& warnings() const { return plan_.warnings(); }
  bool is_complete() const { return plan_.is_complete() && !has_failed_; }

 private:
  std::uint64_t hash(std::optional<BytesView> bytes) const { return bytes ? hasher_(*bytes).low : 0; }

  bool fill() {
    const std::optional<Piece> piece = plan_.next();
    if (!piece) return false;
    items_.clear();
    at_ = 0;
    const auto look = [&](BytesView entry, const record::EntryInfo& info, FilePosition) {
      if (bytes_) {
        items_.push_back({info.base_offset, info.last_offset.value, hash(entry), 0, 0});
        return record::Walk::go_on;
      }
      const auto walked = walk_records_of(entry, info, [&](const record::RecordView& record) {
        add(record);
        return record::Walk::go_on;
      });
      if (!walked) damaged_ += info.size;
      return record::Walk::go_on;
    };
    advance_(piece->end - piece->from);
    const auto damage = walk_entries(*piece->file, piece->from, piece->end, piece->on_disk().base_offset, look);
    if (damage) {
      for (const Damage& one : *damage) damaged_ += one.size;
    } else {
      damaged_ += piece->end - piece->from;
      has_failed_ = true;
    }
    return true;
  }

  void add(const record::RecordView& record) {
    DiffItem item{record.offset, record.timestamp.value, hash(record.key), hash(record.value), 0};
    if (!record.headers.empty()) {
      ByteWriter all;
      for (const record::HeaderView& header : record.headers) {
        all.i64(static_cast<std::int64_t>(header.key.size()));
        all.text(header.key);
        all.i64(header.value ? static_cast<std::int64_t>(header.value->size()) : -1);
        if (header.value) all.bytes(*header.value);
      }
      item.headers = hash(all.view());
    }
    items_.push_back(item);
  }

  PiecePlan plan_;
  const storage::KeyHasher& hasher_;
  const bool bytes_;
  const Advance advance_;
  std::vector<DiffItem> items_;
  std::size_t at_ = 0;
  ByteCount damaged_{0};
  bool has_failed_ = false;
};

// Identifies the two directories that are compared with each other.
struct DiffKey {
  TopicPartition partition;
  std::string directory;  // the name of an unserved directory inside a log directory; otherwise empty
  auto operator<=>(const DiffKey&) const = default;

  std::string to_string() const { return directory.empty() ? partition.to_string() : directory; }
  void add_to(JsonLine& line) const {
    line.text("topic", partition.topic).number("partition", partition.partition.value);
    if (!directory.empty()) line.text("directory", directory);
  }
};
struct DiffPair {
  const PartitionOnDisk* first = nullptr;
  const PartitionOnDisk* second = nullptr;
  std::vector<OffsetRange> skipped;  // offsets that are not compared
};

struct Difference {
  Offset offset;
  std::string what;
};

struct PartitionDifference {
  std::vector<Difference> shown;
  std::int64_t count = 0;
  std::int64_t compared = 0;
  ByteCount damaged_a, damaged_b;
  std::vector<std::string> warnings;
  bool is_complete = true;
};

std::string parts_that_differ(const DiffItem& a, const DiffItem& b, bool bytes) {
  if (bytes) return "the batch differs";
  std::vector<std::string_view> parts;
  if (a.timestamp != b.timestamp) parts.push_back("timestamp");
  if (a.key != b.key) parts.push_back("key");
  if (a.value != b.value) parts.push_back("value");
  if (a.headers != b.headers) parts.push_back("headers");
  return fmt::format("differs: {}", fmt::join(parts, ", "));
}

PartitionDifference compare(DiffStream& a, DiffStream& b, std::span<const OffsetRange> skipped, bool bytes,
                            std::size_t limit, const std::atomic<bool>& interrupted) {
  PartitionDifference result;
  const auto note = [&](Offset offset, std::string what) {
    if (std::ranges::any_of(skipped, [&](const OffsetRange& range) { return range.touches(offset, offset); })) return;
    ++result.count;
    if (result.shown.size() < limit) result.shown.push_back({offset, std::move(what)});
  };
  while (!interrupted) {
    const DiffItem* in_a = a.peek();
    const DiffItem* in_b = b.peek();
    if (in_a == nullptr && in_b == nullptr) break;
    ++result.compared;
    if (in_b == nullptr || (in_a != nullptr && in_a->offset < in_b->offset)) {
      note(in_a->offset, "only in A");
      a.pop();
    } else if (in_a == nullptr || in_b->offset < in_a->offset) {
      note(in_b->offset, "only in B");
      b.pop();
    } else {
      if (*in_a != *in_b) note(in_a->offset, parts_that_differ(*in_a, *in_b, bytes));
      a.pop();
      b.pop();
    }
  }
  result.damaged_a = a.damaged();
  result.damaged_b = b.damaged();
  result.warnings = a.warnings();
  result.warnings.insert(result.warnings.end(), b.warnings().begin(), b.warnings().end());
  result.is_complete = a.is_complete() && b.is_complete();
  return result;
}

class Comparison {
 public:
  Comparison(Session& session, bool bytes, std::size_t limit, bool json)
      : session_(session), hasher_(session.random), bytes_(bytes), limit_(limit), json_(json) {}

  // Partitions are compared side by side and told in their order. Answers whether anything differs.
  bool run(const std::map<DiffKey, DiffPair>& pairs) {
    std::vector<std::pair<DiffKey, DiffPair>> work(pairs.begin(), pairs.end());
    std::vector<PartitionDifference> results(work.size());
    ByteCount total;
    for (const auto& [partition, pair] : work) total += pair.first->size() + pair.second->size();
    Progress progress(session_, "diff", total);
    Mutex mu;
    const auto advance = [&](ByteCount by) {
      const MutexLock lock(mu);
      progress.advance(by);
    };
    parallel_for(work.size(), walking_threads(), [&](std::size_t i) {
      DiffStream a(session_.files, work[i].second.first, hasher_, bytes_, advance);
      DiffStream b(session_.files, work[i].second.second, hasher_, bytes_, advance);
      results[i] = compare(a, b, work[i].second.skipped, bytes_, limit_, session_.interrupted);
    });
    progress.clear();
    bool differs = false;
    for (std::size_t i = 0; i < work.size(); ++i) {
      tell(work[i].first, results[i]);
      differs = differs || results[i].count > 0;
      is_complete_ = is_complete_ && results[i].is_complete;
    }
    return differs;
  }
  bool is_complete() const { return is_complete_; }  // all of both sides could be read

 private:
  void tell(const DiffKey& partition, const PartitionDifference& result) {
    for (const std::string& warning : result.warnings) session_.err.print("cordwood diff: skipped: {}\n", warning);
    for (const auto& [name, damaged] : {std::pair("A", result.damaged_a), std::pair("B", result.damaged_b)}) {
      if (damaged > ByteCount{0}) {
        session_.err.print("cordwood diff: {} in {}: {} bytes could not be read, so their records count as missing\n", partition.to_string(), name, damaged);
      }
    }
    for (const Difference& difference : result.shown) {
      if (json_) {
        std::string out;
        JsonLine line(out);
        partition.add_to(line);
        line.number("offset", difference.offset.value).text("says", difference.what);
        line.end();
        session_.out.write(out);
      } else {
        session_.out.print("{}@{}: {}\n", partition.to_string(), difference.offset, difference.what);
      }
    }
    if (json_) return;
    const auto hidden = result.count - static_cast<std::int64_t>(result.shown.size());
    if (hidden > 0) session_.out.print("{}: {} more differences\n", partition.to_string(), hidden);
  }

  Session& session_;
  storage::KeyHasher hasher_;
  const bool bytes_;
  const std::size_t limit_;
  const bool json_;
  bool is_complete_ = true;
};

// Enters one side's directories into `pairs`. A comparison of all topics includes the stray directories, as a backup
// does.
Result<void> add_diff_side(Session& session, const DataDirectory& data, ReadChoice chosen, bool is_everything,
                           const PartitionOnDisk* DiffPair::*side, std::map<DiffKey, DiffPair>& pairs) {
  using Kind = storage::PartitionDirectoryName::Kind;
  for (const PartitionOnDisk* partition : chosen.skipped) {
    if (is_everything && partition->kind == Kind::stray) {
      chosen.partitions.push_back(partition);
    } else {
      session.err.print("cordwood diff: {}\n", describe_skipped(*partition));
    }
  }
  for (const PartitionOnDisk* partition : chosen.partitions) {
    DiffKey key{partition->partition, {}};
    if (partition->kind != Kind::current && data.log_dirs[partition->log_dir].is_whole) {
      key.directory = io::file_name(partition->directory);
    }
    const PartitionOnDisk*& entered = pairs[key].*side;
    if (entered != nullptr && entered != partition) {
      return Error{Errc::invalid, fmt::format("{} and {} are the same partition. Pass only one of them",
                                              entered->directory, partition->directory)};
    }
    entered = partition;
  }
  return {};
}

// Replicas of a tiered log keep different parts of it on their disks, which is no difference between the logs.
void skip_remote_offsets(Session& session, const DiffKey& key, DiffPair& pair, const OfflineTier& tier_a,
                         const OfflineTier& tier_b) {
  const TieredLog* a = tier_a.log_in(pair.first->directory);
  const TieredLog* b = tier_b.log_in(pair.second->directory);
  if (a == nullptr && b == nullptr) return;
  const Offset start_a = a != nullptr ? a->log_start : pair.first->log_start.value_or(Offset{0});
  const Offset start_b = b != nullptr ? b->log_start : pair.second->log_start.value_or(Offset{0});
  pair.skipped.push_back({.end = std::min(start_a, start_b)});
  for (const auto& [name, log, tier] : {std::tuple("A", a, &tier_a), std::tuple("B", b, &tier_b)}) {
    if (log == nullptr || !log->has_remote_only_records() || tier->store() != nullptr) continue;
    pair.skipped.push_back({log->log_start, log->local_start});
    session.err.print("cordwood diff: {}: did not compare {}, which {} has only in remote storage; {}\n",
                      key.to_string(), describe_offsets(log->log_start, log->local_start), name, kStoreAdvice);
  }
}

Result<int> diff_directories(const Options& options, Session& session) {
  if (options.words().size() < 2) return Error{Errc::invalid, "expected two directories to compare"};
  auto limit = options.long_value("limit");
  if (!limit) return Error{Errc::invalid, limit.error().message};
  const std::vector<std::string> choices(options.words().begin() + 2, options.words().end());
  std::map<DiffKey, DiffPair> pairs;
  DataDirectory a = TRY(open_data_directory(session.files, options.words()[0]));
  DataDirectory b = TRY(open_data_directory(session.files, options.words()[1]));
  const OfflineTier tier_a = TRY(OfflineTier::open(options, session, "diff", a));
  const OfflineTier tier_b = TRY(OfflineTier::open(options, session, "diff", b));
  tier_a.add_parts_to(a);
  tier_b.add_parts_to(b);
  for (const DataDirectory* side : {&a, &b}) {
    for (const std::string& warning : side->warnings) session.err.print("cordwood diff: {}\n", warning);
  }
  // Each choice by itself: one that a side has not says nothing about the others.
  std::vector<std::vector<std::string>> each;
  for (const std::string& choice : choices) each.push_back({choice});
  if (each.empty()) each.emplace_back();
  for (const std::vector<std::string>& choice : each) {
    const auto in_a = choose_to_read(a, choice);
    const auto in_b = choose_to_read(b, choice);
    if (!in_a && !in_b) return in_a.error();
    if (in_a) TRY(add_diff_side(session, a, *in_a, choice.empty(), &DiffPair::first, pairs));
    if (in_b) TRY(add_diff_side(session, b, *in_b, choice.empty(), &DiffPair::second, pairs));
  }
  // A partition that the other side has not at all is one line, and not one for each record.
  const std::size_t one_sided = std::erase_if(pairs, [&](const auto& entry) {
    const auto& [partition, pair] = entry;
    if (pair.first != nullptr && pair.second != nullptr) return false;
    const std::string says = pair.first != nullptr ? "only in A" : "only in B";
    if (options.has("json")) {
      std::string out;
      JsonLine line(out);
      partition.add_to(line);
      line.text("says", says);
      line.end();
      session.out.write(out);
    } else {
      session.out.print("{}: {}\n", partition.to_string(), says);
    }
    return true;
  });
  for (auto& [key, pair] : pairs) skip_remote_offsets(session, key, pair, tier_a, tier_b);
  Comparison comparison(session, options.has("bytes"), static_cast<std::size_t>(std::max<std::int64_t>(0, (*limit).value_or(20))),
                        options.has("json"));
  const bool differs = comparison.run(pairs);
  for (const auto& [partition, pair] : pairs) {
    if (pair.first->is_readable && pair.second->is_readable) continue;
    session.err.print("cordwood diff: {}: some files could not be read\n", partition.to_string());
    return 2;
  }
  if (session.interrupted || !comparison.is_complete()) return 2;
  return differs || one_sided > 0 ? 1 : 0;
}

int run_diff(const cli::Command& self, const cli::Words& words, Session& session) {
  return cli::run_own(self, words, session, diff_directories, 2);
}

}  // namespace

extern const cli::Command diff_command{
    .name = "diff",
    .summary = "compare the records in two directories",
    .details = "Records are compared offset by offset: timestamp, key, value and headers. Batching and compression "
               "only matter with --bytes. Without TOPIC, stray directories are compared too.\n"
               "Records that a tiered topic has only in remote storage are left out, unless --remote-storage or "
               "--config names the store.\n"
               "The exit code is 0 if nothing differs, 1 if something differs, and 2 if the comparison could not be "
               "completed.",
    .grammar = &kDiffGrammar,
    .run = run_diff,
};

}  // namespace cordwood::offline
