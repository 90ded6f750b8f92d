// The Persister of a broker. It repeats a command until a coordinator has decided it, or for kRetryTimeout.
//
// As in Kafka, it retries after NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS and network
// errors, and after UNKNOWN_TOPIC_OR_PARTITION from a coordinator whose metadata is behind. Any command may be
// repeated without harm (batches.h). It must be owned by a shared_ptr.
// Thread safety: safe for all threads.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/mutex.h"
#include "broker/share_state/command.h"
#include "broker/share_state/persister.h"

namespace cordwood::broker::share_state {

class RetryingPersister final : public Persister, public std::enable_shared_from_this<RetryingPersister> {
 public:
  // Longer than the controller takes to fence a dead broker, and shorter than a client's request timeout.
  static constexpr DurationMs kRetryTimeout{20'000};
  static constexpr DurationMs kFirstBackoff{5};
  static constexpr DurationMs kMaxBackoff{500};
  static constexpr std::size_t kMaxWaitingCommands = 100'000;

  struct Environment {
    const Clock& clock;
    Executor& timers;
    Logger& logger;
    // Makes one attempt, and calls back exactly once. The command stays valid until then.
    std::function<void(const Command&, ReplyCallback)> attempt;
    std::function<bool(const Key&)> partition_exists;  // in this broker's metadata
  };

  explicit RetryingPersister(Environment environment) : environment_(std::move(environment)) {}

  void initialize(const Key& key, std::int32_t state_epoch, Offset start_offset, Done done) override;
  void read(const Key& key, std::int32_t leader_epoch, ReadDone done) override;
  void write(const Key& key, PartitionState change, Done done) override;
  void read_summary(const Key& key, ReadDone done) override;
  void remove(const Key& key, Done done) override;

  // Ends the backoff of all waiting commands.
  void retry_now() EXCLUDES(mu_);
  // Fails the waiting commands, and retries no further ones. Idempotent.
  void stop() EXCLUDES(mu_);

 private:
  struct Call {
    Command command;
    Done done;  // one of the two is set
    ReadDone read_done;
    std::optional<MonotonicNs> give_up_at = std::nullopt;  // set by the first failure
    DurationMs backoff = kFirstBackoff;
    std::uint64_t wake_ups_seen = 0;

    void finish(Reply reply) const;
  };
  struct Waiting {
    std::shared_ptr<Call> call;
    TimerId timer = 0;
  };

  void attempt(std::shared_ptr<Call> call);
  void finish_or_retry(const std::shared_ptr<Call>& call, Reply reply);
  bool is_retriable(const Command& command, protocol::ErrorCode error) const;
  bool schedule_retry(const std::shared_ptr<Call>& call) EXCLUDES(mu_);
  void retry(std::uint64_t id) EXCLUDES(mu_);
  std::map<std::uint64_t, Waiting> take_waiting() EXCLUDES(mu_);
  void warn(const Command& command, const Status& status) EXCLUDES(mu_);

  const Environment environment_;
  std::atomic<std::uint64_t> wake_ups_ = 0;  // the number of calls to retry_now()

  Mutex mu_;
  std::map<std::uint64_t, Waiting> waiting_ GUARDED_BY(mu_);
  std::uint64_t last_id_ GUARDED_BY(mu_) = 0;
  MonotonicNs next_warning_ GUARDED_BY(mu_);
  bool is_stopped_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::broker::share_state
