#include "offline/remote/remote_verification.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/parallel.h"
#include "datadir/rendering.h"
#include "offline/progress.h"
#include "offline/remote/store_option.h"
#include "offline/replica/membership.h"
#include "storage/recovery/recovery_verdict.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

using remote_log::RemoteSegment;
using remote_log::TopicIdPartition;

constexpr std::string_view kOrphanedObject = "orphaned_object";

struct RemoteFinding {
  std::string_view kind;
  TopicIdPartition partition;
  std::string directory;  // of the partition, or the location of the store
  std::string key;        // empty if no single object is meant
  std::optional<std::pair<Offset, Offset>> offsets;
  std::string why;
};

class RemoteVerification {
 public:
  RemoteVerification(cli::Session& session, const ClusterTier& cluster, const RemoteCheckRequest& request,
                     RemoteCheckTotals& totals)
      : session_(session), data_(cluster.data), tier_(cluster.tier), request_(request), totals_(totals) {}

  void run() {
    for (const auto& [directory, log] : tier_.logs()) {
      if (request_.partition_dirs.contains(directory)) check_log(directory, log);
    }
    const bool is_whole = std::ranges::any_of(
        data_.log_dirs, [&](const LogDirOnDisk& log_dir) { return request_.whole_log_dirs.contains(log_dir.path); });
    if (is_whole) {
      for (const auto& [partition, segments] : tier_.catalog().partitions()) add_partition(partition);
    }
    if (tier_.store() == nullptr) {
      totals_.unchecked_segments += std::ssize(segments_);
    } else if (is_whole || !partitions_.empty()) {
      check_store(*tier_.store(), is_whole);
    }
  }

 private:
  void warn(const std::string& text) { session_.err.print("cordwood verify: {}\n", text); }
  void fail(const std::string& text) {
    warn(text);
    totals_.has_failed = true;
  }

  // Returns null if the catalog does not cover the partition.
  const remote_log::PartitionCatalog* add_partition(const TopicIdPartition& partition) {
    const auto catalog = tier_.catalog().find(partition);
    if (!partitions_.insert(partition).second) return catalog ? *catalog : nullptr;
    if (!catalog) {
      warn(fmt::format("the remote tier of {} was not checked: {}", partition.name.to_string(),
                       catalog.error().message()));
      totals_.has_failed = totals_.has_failed || tier_.store() != nullptr;
      return nullptr;
    }
    (*catalog)->visit_finished(Offset{0}, [&](const RemoteSegment& segment) {
      segments_.push_back(segment);
      return true;
    });
    return *catalog;
  }

  void check_log(const io::Path& directory, const TieredLog& log) {
    const remote_log::PartitionCatalog* catalog = add_partition(log.partition);
    if (catalog == nullptr) return;
    for (const RemoteRange& range : remote_ranges(*catalog, log.history(), log.log_start, log.local_start)) {
      // A running broker moves the log start while the files are read.
      if (range.segment || (data_.in_use() && range.from == log.log_start)) continue;
      report({"missing_records", log.partition, directory, "", std::pair(range.from, range.end),
              fmt::format("the log starts at offset {}, but neither a local nor a remote segment of its leader epochs "
                          "holds {}",
                          log.log_start, describe_offsets(range.from, range.end))});
    }
  }

  void check_store(const ReadOnlyStore& store, bool is_whole) {
    const auto listing = store.segments().list(std::nullopt, store.stop());
    if (!listing) return fail(listing.error().message());
    // A running broker announces an upload before it writes objects, and a deletion before it removes them.
    std::optional<StoredCatalog> newer;
    if (data_.in_use()) newer = StoredCatalog::read(session_.files, data_);
    const std::int64_t findings_before = totals_.problems + totals_.orphaned_objects;

    std::map<Uuid, const remote_log::ListedSegment*> listed;
    std::set<TopicPartition> undecided;
    for (const remote_log::ListedSegment& segment : *listing) {
      listed.emplace(segment.id, &segment);
      if (!is_whole && !partitions_.contains(segment.partition)) continue;
      const auto before = tier_.catalog().find(segment.partition);
      const auto after = newer ? newer->find(segment.partition) : before;
      if (!before || !after) {
        if (!partitions_.contains(segment.partition)) undecided.insert(segment.partition.name);
      } else if (!(*before)->segment(segment.id) && !(*after)->segment(segment.id)) {
        report_orphan(store, segment);
      }
    }
    if (!undecided.empty()) {
      warn(fmt::format("the store also has objects of {}, such as {}, whose catalog is not in these directories",
                       counted(std::ssize(undecided), "other partition"), undecided.begin()->to_string()));
    }
    check_segments(store, listed);
    if (totals_.problems + totals_.orphaned_objects > findings_before &&
        Membership::of(session_.files, data_.paths()).is_member()) {
      warn(
          "a cluster member's catalog is out of date if other brokers have run since it was written. Segments that "
          "they uploaded then look orphaned, and those that they deleted look missing");
    }
  }

  void report_orphan(const ReadOnlyStore& store, const remote_log::ListedSegment& segment) {
    const char* why = data_.image->topic(segment.partition.topic_id)
                          ? "the catalog does not list its segment"
                          : "its topic is deleted, or belongs to another cluster";
    for (const remote_log::ObjectInfo& object : segment.objects) {
      report({kOrphanedObject, segment.partition, store.segments().location(), object.key, std::nullopt,
              fmt::format("orphaned object of {}: {}", human_size(object.size), why)});
    }
  }

  static std::vector<RemoteFinding> check_segment(const ReadOnlyStore& store, const RemoteSegment& segment,
                                                  const remote_log::ListedSegment* listed, RemoteDepth depth,
                                                  std::optional<Error>& error) {
    const auto finding = [&](std::string_view kind, const std::string& key, std::string why) {
      return RemoteFinding{kind,
                           segment.partition,
                           store.segments().location(),
                           key,
                           std::pair(segment.base_offset, next(segment.last_offset)),
                           std::move(why)};
    };
    std::vector<RemoteFinding> findings;
    const std::vector<remote_log::ObjectInfo> none;
    const std::vector<remote_log::ObjectInfo>& objects = listed != nullptr ? listed->objects : none;
    remote_log::ObjectInfo log_object;
    for (const std::string& key : store.segments().keys(segment)) {
      const auto object = std::ranges::find(objects, key, &remote_log::ObjectInfo::key);
      if (object != objects.end()) {
        if (key.ends_with(storage::kLogSuffix)) log_object = *object;
      } else {
        findings.push_back(finding("missing_object", key, "missing object of " + remote_log::describe(segment)));
      }
    }
    if (!findings.empty()) return findings;
    const Result<std::int64_t> checked = check_remote_segment(store, segment, log_object.size, depth);
    if (checked) return {};
    const Errc code = checked.error().code;
    if (code != Errc::corrupt && code != Errc::not_found) {
      error = checked.error();
      return {};
    }
    return {finding(code == Errc::corrupt ? "corrupt_object" : "missing_object", log_object.key,
                    fmt::format("{} cannot be read: {}", remote_log::describe(segment), checked.error().message()))};
  }

  void check_segments(const ReadOnlyStore& store, const std::map<Uuid, const remote_log::ListedSegment*>& listed) {
    ByteCount total;
    for (const RemoteSegment& segment : segments_) total += segment.size;
    Progress progress(session_, "verify remote", total);
    std::vector<std::vector<RemoteFinding>> findings(segments_.size());
    std::vector<std::optional<Error>> errors(segments_.size());
    std::atomic<bool> is_unusable = false;
    std::vector<char> is_checked(segments_.size());
    OrderedJobs jobs;
    jobs.run = [&](std::size_t i) {
      if (is_unusable || session_.interrupted) return;
      const auto found = listed.find(segments_[i].id);
      findings[i] = check_segment(store, segments_[i], found == listed.end() ? nullptr : found->second, request_.depth,
                                  errors[i]);
      is_checked[i] = static_cast<char>(!errors[i]);
      if (errors[i]) is_unusable = true;
    };
    jobs.consume = [&](std::size_t i) { progress.advance(segments_[i].size); };
    parallel_for_in_order(segments_.size(), request_.threads, jobs);
    progress.clear();

    std::optional<StoredCatalog> newer;
    if (data_.in_use()) newer = StoredCatalog::read(session_.files, data_);
    for (std::size_t i = 0; i < segments_.size(); ++i) {
      if (errors[i]) warn(fmt::format("{}: {}", remote_log::describe(segments_[i]), errors[i]->message()));
      if (is_checked[i] == 0) {
        totals_.has_failed = true;
        ++totals_.unchecked_segments;
        continue;
      }
      if (newer && was_deleted(*newer, segments_[i])) continue;
      ++totals_.segments;
      totals_.size += segments_[i].size;
      for (const RemoteFinding& finding : findings[i]) report(finding);
    }
  }

  static bool was_deleted(const StoredCatalog& newer, const RemoteSegment& segment) {
    const auto catalog = newer.find(segment.partition);
    if (!catalog) return false;
    const std::optional<RemoteSegment> now = (*catalog)->segment(segment.id);
    return !now || now->state != remote_log::SegmentState::copy_finished;
  }

  void report(const RemoteFinding& finding) {
    const bool is_note = finding.kind == kOrphanedObject;
    ++(is_note ? totals_.orphaned_objects : totals_.problems);
    std::string out;
    if (!request_.is_json) {
      // A key comes from the store, and must not control a terminal.
      append_escaped(out, as_bytes(fmt::format("{}{}: {}", is_note ? "note: " : "",
                                               finding.key.empty() ? finding.directory : finding.key, finding.why)));
      return session_.out.print("{}\n", out);
    }
    JsonLine line(out);
    line.text("directory", finding.directory).text("file", finding.key);
    line.text("weight", is_note ? "note" : "damage").text("finding", finding.kind);
    line.text("topic", finding.partition.name.topic).number("partition", finding.partition.name.partition.value);
    line.text("topic_id", finding.partition.topic_id.to_string());
    if (finding.offsets) {
      line.text("first_offset", fmt::to_string(finding.offsets->first.value));
      line.text("end_offset", fmt::to_string(finding.offsets->second.value));
    }
    line.text("at_next_start", storage::to_string(storage::RecoveryAction::passed_over));
    line.text("why", finding.why).text("kafka", "");
    line.end();
    session_.out.write(out);
  }

  cli::Session& session_;
  const DataDirectory& data_;
  const OfflineTier& tier_;
  const RemoteCheckRequest& request_;
  RemoteCheckTotals& totals_;
  std::set<TopicIdPartition> partitions_;
  std::vector<RemoteSegment> segments_;  // the finished ones of `partitions_`
};

}  // namespace

std::string RemoteCheckTotals::summary() const {
  if (segments + orphaned_objects == 0) return {};
  return fmt::format("{}, {}; {}\n", counted(segments, "remote segment"), human_size(size),
                     counted(orphaned_objects, "orphaned object"));
}

void verify_remote_tier(cli::Session& session, const ClusterTier& cluster, const RemoteCheckRequest& request,
                        RemoteCheckTotals& totals) {
  const std::int64_t unchecked_before = totals.unchecked_segments;
  RemoteVerification(session, cluster, request, totals).run();
  const std::int64_t unchecked = totals.unchecked_segments - unchecked_before;
  if (unchecked == 0) return;
  session.err.print("cordwood verify: the objects of {} were not checked{}\n", counted(unchecked, "remote segment"),
                    cluster.tier.store() != nullptr ? "" : fmt::format("; {}", kStoreAdvice));
}

}  // namespace cordwood::offline
