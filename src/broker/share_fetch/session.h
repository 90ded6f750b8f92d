// A share session: the partitions that one member of a share group fetches from this broker (KIP-932).
//
// The request that opens a session has epoch 0, and each later one the next number. A later request lists only the
// changes to the set of partitions, and its response only the partitions with something to report.
//
// Epoch 0 for an existing session replaces it and keeps its records acquired. Epoch -1 acknowledges and then closes the
// session. Records in a forgotten partition stay locked until they are acknowledged or time out.
//
// Thread safety: safe for all threads.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "broker/share_fetch/partition_key.h"
#include "protocol/error_code.h"

namespace cordwood::broker::metadata {
struct Image;
}

namespace cordwood::broker::share_fetch {

class GroupPartitions;

inline constexpr std::int32_t kInitialShareEpoch = 0;
inline constexpr std::int32_t kFinalShareEpoch = -1;

struct SessionPartition {
  PartitionKey key;
  std::uint64_t rank = 0;           // the place in the order of reading, before rotation
  std::uint32_t times_skipped = 0;  // consecutive responses that had no space for its records
  bool must_report = false;         // it is new in the session, or its last response was an error
  bool has_existed = false;         // a request of the session has found its topic
  bool is_unknown = false;          // the metadata lacks it; see UnknownPartitions
};

// What a fetch has found in one partition of its session.
struct PartitionVerdict {
  PartitionKey key;
  bool has_outcome = false;  // see FetchTarget::has_outcome()
  bool has_error = false;
  bool has_records = false;
  bool was_skipped = false;
  bool has_existed = false;
  bool is_reported = false;  // set by Session::conclude()
};

// Limits the partitions of several sessions together.
class SessionPartitionBudget {
 public:
  explicit SessionPartitionBudget(std::size_t limit) : limit_(limit) {}
  // Takes all of `count` or nothing.
  bool take(std::size_t count);
  // Takes `count` even if that exceeds the limit.
  void overdraw(std::size_t count) { used_.fetch_add(count); }
  void give_back(std::size_t count) { used_.fetch_sub(count); }
  std::size_t used() const { return used_.load(); }

 private:
  const std::size_t limit_;
  std::atomic<std::size_t> used_ = 0;
};

// The partitions in a broker's sessions that the metadata lacks.
//
// A session keeps them, because the client may have newer metadata and names each partition only once. They do not
// count against the budget for existing partitions. Each session may hold kAllowance of them, which no other client can
// take away.
struct UnknownPartitions {
  static constexpr std::size_t kAllowance = 1'000;

  const std::function<std::shared_ptr<const metadata::Image>()> current_image;
  SessionPartitionBudget beyond_allowance;
  std::atomic<std::size_t> count = 0;
};

class Session {
 public:
  // The session is empty and expects the initial epoch. `budget` must stay valid until end(). The partitions also count
  // against `connection_budget`, unless that is null.
  Session(std::shared_ptr<GroupPartitions> group, std::string member_id, std::uint64_t connection_id,
          SessionPartitionBudget& budget, std::shared_ptr<SessionPartitionBudget> connection_budget = nullptr)
      : Session(std::move(group), std::move(member_id), connection_id, budget, std::move(connection_budget), nullptr) {}
  // Unless `unknown` is null, only existing partitions count against `budget`. It must stay valid until end().
  Session(std::shared_ptr<GroupPartitions> group, std::string member_id, std::uint64_t connection_id,
          SessionPartitionBudget& budget, std::shared_ptr<SessionPartitionBudget> connection_budget,
          UnknownPartitions* unknown)
      : group_(std::move(group)),
        member_id_(std::move(member_id)),
        connection_id_(connection_id),
        budget_(budget),
        connection_budget_(std::move(connection_budget)),
        unknown_(unknown) {}

  const std::shared_ptr<GroupPartitions>& group() const { return group_; }
  const std::string& member_id() const { return member_id_; }
  std::uint64_t connection_id() const { return connection_id_; }  // of the request that opened it

  // Accepts the request with this epoch, and copies the resulting partitions to `into`, if that is not null. They are
  // ascending by key. Errors, which change nothing: SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH,
  // SHARE_SESSION_LIMIT_REACHED; UNKNOWN_SERVER_ERROR, as in Kafka, if the first request names a partition twice.
  protocol::ErrorCode advance(std::int32_t epoch, std::span<const PartitionKey> added,
                              std::span<const PartitionKey> forgotten, std::vector<SessionPartition>* into);

  std::size_t partition_count() const;
  std::vector<PartitionKey> keys() const;
  // Moves partitions between the budgets after topics were created, extended or deleted. This may exceed their limits.
  void recount(const metadata::Image& image);

  // The session as the request with this epoch sees it.
  enum class Standing : std::uint8_t { current, overtaken, ended };
  Standing standing(std::int32_t epoch) const;

  // Decides which partitions the response to the request with this epoch lists.
  void conclude(std::int32_t epoch, std::span<PartitionVerdict> verdicts);

  // Returns the partitions that the session had. Later calls return none.
  std::vector<SessionPartition> end();

 private:
  protocol::ErrorCode add(std::int32_t epoch, std::span<const PartitionKey> keys) REQUIRES(mu_);
  void forget(std::span<const PartitionKey> keys) REQUIRES(mu_);
  SessionPartition* find(const PartitionKey& key) REQUIRES(mu_);
  // `unknown` of the `count` partitions are unknown ones.
  bool take_from_budgets(std::size_t count, std::size_t unknown) REQUIRES(mu_);
  void give_back_to_budgets(std::size_t count, std::size_t unknown) REQUIRES(mu_);

  const std::shared_ptr<GroupPartitions> group_;
  const std::string member_id_;
  const std::uint64_t connection_id_;
  SessionPartitionBudget& budget_;
  const std::shared_ptr<SessionPartitionBudget> connection_budget_;
  UnknownPartitions* const unknown_;

  mutable Mutex mu_;
  std::int32_t next_epoch_ GUARDED_BY(mu_) = kInitialShareEpoch;
  bool has_ended_ GUARDED_BY(mu_) = false;
  std::uint64_t last_rank_ GUARDED_BY(mu_) = 0;
  std::vector<SessionPartition> partitions_ GUARDED_BY(mu_);  // ascending by key
  std::size_t unknown_count_ GUARDED_BY(mu_) = 0;
};

}  // namespace cordwood::broker::share_fetch
