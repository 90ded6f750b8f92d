// The runtime of a coordinator: one state machine for each partition of an internal topic that this broker leads.
//
//  1. When the broker is elected, the runtime creates a state machine and replays the log into it on the I/O pool.
//  2. A request runs as an operation under the lock of its key's shard. It decides on records and a response. Writing a
//     record applies it at once, so the next operation builds on it without waiting (operation.h).
//  3. The shard appends the batch: on the calling thread if that cannot wait for the disk, otherwise on the I/O pool.
//     If the append fails, the batch is undone, and so are the later batches that share a key with it.
//  4. The response is sent once flush.messages is satisfied and the high watermark has passed the batch.
//  5. When the broker resigns or the leader epoch changes, the state machine is dropped.
// Thread safety: safe for all threads. Only the methods that say so wait for the disk. An operation must not call into
// a runtime; it uses Operation::respond() or after_unlock() for that.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/coordinator/operation.h"
#include "broker/coordinator/shard.h"
#include "broker/coordinator/shard_table.h"
#include "broker/coordinator/state_machine.h"
#include "protocol/error_code.h"

namespace cordwood::broker::coordinator {

// `Machine` derives from StateMachine. ShardTable has the methods that do not depend on its type, such as start(),
// follow(), stop() and is_loading().
template <class Machine>
class CoordinatorRuntime : public ShardTable {
 public:
  // `make` is called for each load. The leader epoch is the coordinator epoch of transaction markers.
  CoordinatorRuntime(const ServiceEnvironment& env, const PartitionTable& partitions, PartitionFlusher& flusher,
                     RuntimeOptions options, std::function<std::unique_ptr<Machine>(PartitionId, LeaderEpoch)> make)
      : ShardTable(env, partitions, flusher, std::move(options), std::move(make)) {}
  // For released programs (compat/).
  CoordinatorRuntime(Broker& broker, RuntimeOptions options,
                     std::function<std::unique_ptr<Machine>(PartitionId, LeaderEpoch)> make)
      : ShardTable(broker, std::move(options), std::move(make)) {}

  // Calls `action(Machine&, Operation&)` under the lock of the key's shard and returns NONE, or returns
  // NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS without calling it.
  template <class Function>
  [[nodiscard]] protocol::ErrorCode run(std::string_view key, Function&& action) {
    const Route route = find(key);
    return route.shard ? route.shard->template run<Machine>(key, action) : route.error;
  }

  // Runs `Response decide(Machine&, Operation&)` like run(), and then calls `done(Response, ErrorCode)` once, with no
  // lock held, on any thread. The error is that of the write (operation.h), or that of run() with a default Response.
  // If there is no write to wait for, this allocates nothing.
  template <class Decide, class Done>
  void execute(std::string_view key, Decide&& decide, Done&& done) {
    using Reply = std::invoke_result_t<Decide, Machine&, Operation&>;
    std::optional<Reply> ready;
    const protocol::ErrorCode error = run(key, [&](Machine& machine, Operation& operation) {
      Reply reply = decide(machine, operation);
      if (!operation.must_wait()) return void(ready.emplace(std::move(reply)));
      operation.respond([done = std::forward<Done>(done), reply = std::move(reply)](protocol::ErrorCode write) mutable {
        done(std::move(reply), write);
      });
    });
    if (error != protocol::ErrorCode::NONE) {
      done(Reply{}, error);
    } else if (ready) {
      done(std::move(*ready), error);
    }
  }

  // Like run(), for `reader(const Machine&)`. It never waits, so it sees writes that are not committed yet. A response
  // that must not reveal those comes from execute(), or from state that Journal::on_commit() maintains.
  template <class Reader>
  [[nodiscard]] protocol::ErrorCode read(std::string_view key, Reader&& reader) const {
    const Route route = find(key);
    if (route.shard) route.shard->template read<Machine>(reader);
    return route.error;
  }

  // Calls `reader(const Machine&)` for each loaded shard, one lock at a time.
  template <class Reader>
  void read_all(Reader&& reader) const {
    for (const std::shared_ptr<Shard>& shard : active_shards()) shard->template read<Machine>(reader);
  }

  // Calls `action(Machine&, Operation&)` for each loaded shard. Its responses wait only for its own write.
  template <class Function>
  void run_on_all(Function&& action) {
    for (const std::shared_ptr<Shard>& shard : active_shards()) shard->template run<Machine>(std::nullopt, action);
  }
};

}  // namespace cordwood::broker::coordinator
