// A seeded script for transactional producers, and the clients that play it against a SimulatedBroker.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "history.h"
#include "simulated_broker.h"

namespace cordwood::transaction_crash {

// Producer 0 speaks the protocol from before KIP-890, and producer 1 transaction version 2. Producer 2 has a short
// transaction timeout, and speaks either. The last one is only idempotent.
inline constexpr std::size_t kOldProducer = 0;
inline constexpr std::size_t kNewProducer = 1;
inline constexpr std::size_t kImpatientProducer = 2;
inline constexpr std::size_t kIdempotentProducer = 3;

struct Step {
  enum class Kind {
    initialize,     // fences the producer's previous instance, and aborts its transaction
    write,          // one record to each of `partitions`, in one request
    commit_offset,  // in the transaction
    commit,
    abort,
    time_out,    // waits until the coordinator has aborted the producer's transaction
    late_write,  // a batch that belongs to no open transaction; the broker must reject it
    roll,        // of `log`
    compact,     // of `log`
  };
  Kind kind = Kind::initialize;
  std::size_t producer = 0;
  std::vector<std::size_t> partitions;
  TopicPartition log;
};

// Every script has both ends of a transaction in both protocols, a fenced producer, a timeout, and two compactions of
// the data and of each internal topic. The seed chooses the partitions and how the producers interleave.
std::vector<Step> make_script(std::uint64_t seed);

// The compacted data partition, and the one partition of each internal topic.
std::vector<TopicPartition> compacted_logs();

// All that the clients know. A copy is enough to go on with a restarted broker.
struct ClientState {
  struct Producer {
    broker::transactional_testing::Identity identity;
    bool bumps_epoch = false;  // transaction version 2
    std::array<std::int32_t, kPartitionCount> next_sequence{};
    std::optional<std::size_t> transaction;  // the open one, in `history`
    // The identity and next sequence numbers from the end of its last transaction.
    broker::transactional_testing::Identity previous_identity;
    std::array<std::int32_t, kPartitionCount> previous_sequence{};
  };
  std::array<Producer, kTransactionalProducers + 1> producers;
  History history;
  std::optional<Step> in_flight;  // Its requests may or may not have reached the broker.
};

// What the clients do about their transactions after a restart.
enum class Recovery {
  resume,    // They send the step in flight again, and commit what is open.
  time_out,  // They are gone.
  fence,     // New instances replace them.
};

// Methods throw std::runtime_error on a response that a correct broker does not give.
class Clients {
 public:
  // `publish` gets the state before the first request of each step and after its last response.
  using Publish = std::function<void(const ClientState&)>;
  static ClientState initial_state(std::uint64_t seed);
  Clients(SimulatedBroker& broker, ClientState state, Publish publish = {});

  const ClientState& state() const { return state_; }
  void perform(const Step& step);
  // Records a step as being in flight, and sends nothing.
  void prepare(const Step& step);
  // Ends all transactions.
  void recover(Recovery recovery);
  // Waits until the coordinator has completed every transaction that was ended.
  void wait_for_markers();
  // Whether no transaction of these producers, or of any if the list is empty, is in one of these states.
  bool has_no_transaction(const std::vector<std::string>& states, const std::vector<std::int64_t>& producer_ids);
  Observation observe();

 private:
  void send_step();
  void initialize(ClientState::Producer& producer, DurationMs timeout);
  void write(const Step& step);
  void commit_offset(std::size_t producer);
  void end(ClientState::Producer& producer, broker::transactional_testing::End end);
  void late_write(const Step& step);
  void maintain(const Step& step);
  void wait_for_no_transaction(const std::vector<std::string>& states, const std::vector<std::int64_t>& producer_ids);
  // Repeats `attempt` while it returns CONCURRENT_TRANSACTIONS, and requires NONE then.
  void retry(const std::string& what, const std::function<protocol::ErrorCode()>& attempt);

  SimulatedBroker& broker_;
  ClientState state_;
  Publish publish_;
};

// The group for which a producer commits offsets. They are offsets of data_partition(0).
std::string group_of(std::size_t producer);

}  // namespace cordwood::transaction_crash
