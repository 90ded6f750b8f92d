// The partitions of one fetch session: what the client has asked for, what it was told, and which partitions are idle.
// FetchSessionCache (fetch_session.h) owns the sessions and explains the protocol. Private to replication/.
//
// Thread safety: safe for all threads. The lock is taken before those of a partition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/mutex.h"
#include "base/threads/bound_function.h"
#include "base/threads/spares.h"
#include "broker/replication/fetch_session.h"

namespace cordwood::broker {

class FetchSession : public std::enable_shared_from_this<FetchSession> {
 public:
  FetchSession(std::int32_t id, bool uses_topic_ids) : id_(id), uses_topic_ids_(uses_topic_ids) {}
  ~FetchSession();
  FetchSession(const FetchSession&) = delete;
  FetchSession& operator=(const FetchSession&) = delete;

  // The estimated memory that a session needs for one partition.
  static std::size_t bytes_for(const FetchKey& key);

  // Takes over the partitions of the full fetch that opens the session.
  void open(const FetchPlan& plan, std::span<const FetchVerdict> verdicts);

  struct Size {
    std::size_t partitions = 0;
    std::size_t bytes = 0;
  };
  // Applies an incremental request and fills `plan`, or sets plan.error and changes nothing. Returns the new size.
  Size begin(const FetchSessionCache::Request& request, MonotonicNs now, FetchPlan& plan);

  std::vector<FetchKey> keys() const;

  // These implement the methods of FetchSessionCache with the same names.
  bool add_resumed(FetchPlan& plan);
  void on_resumed(const FetchPlan& plan, BoundFunction wake);
  FetchSessionCache::Conclusion preview(const FetchPlan& plan, std::span<const FetchVerdict> verdicts) const;
  FetchSessionCache::Conclusion finish(const FetchPlan& plan, std::span<const FetchVerdict> verdicts);

 private:
  struct Entry {
    FetchPartition asked;
    std::int64_t high_watermark = -1;  // as last sent; -1 makes the next response include the partition
    std::int64_t log_start_offset = -1;
    std::uint64_t waiter = 0;  // not 0 while the partition is idle
    std::weak_ptr<Partition> watched;
  };
  // Java's consumer removes a partition from its session while it has records buffered, so nodes come and go often.
  using Entries = std::list<Entry, ReusingAllocator<Entry>>;
  using Place = Entries::iterator;
  using KeyRef = std::reference_wrapper<const FetchKey>;  // into an Entry
  using Index = std::unordered_map<KeyRef, Place, FetchKeyHash, std::equal_to<FetchKey>,
                                   ReusingAllocator<std::pair<const KeyRef, Place>>>;

  static bool is_news(const Entry& entry, const FetchVerdict& verdict);
  static void remember(Entry& entry, const FetchVerdict& verdict);
  static void remove_waiter(Entry& entry);

  Entry& add(const FetchPartition& asked) REQUIRES(mu_);
  void forget(const FetchKey& key) REQUIRES(mu_);

  // Resumes the idle partitions for which `request` may get something that no waiter has reported.
  void review_idle(const FetchSessionCache::Request& request, MonotonicNs now, FetchPlan& plan) REQUIRES(mu_);
  // Checks the next `count` idle partitions in turn. Appends those that stay idle to `still_idle` unless it is null.
  void review_next(std::size_t count, std::vector<FetchPartition>* still_idle) REQUIRES(mu_);
  bool has_nothing_new(const Entry& entry, const Partition& partition) const REQUIRES(mu_);
  void suspend_if_idle(Place place, const std::shared_ptr<Partition>& partition) REQUIRES(mu_);
  // Returns whether the partition was idle.
  bool resume(Place place) REQUIRES(mu_);
  void resume_all() REQUIRES(mu_);
  void on_change(const Partition& partition) EXCLUDES(mu_);

  const std::int32_t id_;
  const bool uses_topic_ids_;

  mutable Mutex mu_;
  std::int32_t expected_epoch_ GUARDED_BY(mu_) = 1;
  Entries active_ GUARDED_BY(mu_);
  Entries idle_ GUARDED_BY(mu_);  // the one that was checked longest ago comes first
  Index index_ GUARDED_BY(mu_);   // of both lists
  std::uint64_t last_rank_ GUARDED_BY(mu_) = 0;
  std::size_t bytes_ GUARDED_BY(mu_) = 0;

  // The reader of the latest request, for which the partitions are idle. At most one is set.
  std::optional<IdleFollower> follower_ GUARDED_BY(mu_);
  std::optional<IdleConsumer> consumer_ GUARDED_BY(mu_);
  // If the consumer needs authorization: the topics of the idle partitions, and possibly some more.
  std::set<std::string> idle_topics_ GUARDED_BY(mu_);
  bool tracks_idle_topics_ GUARDED_BY(mu_) = false;
  MonotonicNs reviewed_at_ GUARDED_BY(mu_);
  std::vector<Place> resumed_ GUARDED_BY(mu_);  // by waiters, and not yet in the latest plan
  BoundFunction on_resumed_ GUARDED_BY(mu_);
  FetchKey changed_key_ GUARDED_BY(mu_);  // kept for the capacity of its name
};

}  // namespace cordwood::broker
