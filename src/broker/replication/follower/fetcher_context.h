// What the replica fetchers use of their broker.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "base/clock.h"
#include "base/executor.h"
#include "base/io_pool.h"
#include "base/log.h"
#include "broker/config.h"
#include "broker/replication/leader/replication_quotas.h"
#include "broker/replication/partition_table.h"
#include "protocol/client_connection.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {

class RemoteTier;

// The references must outlive the fetchers. The functions are called on the fetchers' loops.
struct FetcherContext {
  const Config& config;
  Clock& clock;
  Logger& logger;
  protocol::Network& network;
  storage::LogManager& logs;
  PartitionTable& partitions;
  ReplicationQuota& quota;
  std::function<std::int64_t()> broker_epoch;
  std::function<void(const storage::PartitionLog&, const Error&)> log_failed;  // see LogFailures::report()
  Executor& timers;                         // must stop before the fetchers are destroyed
  io::FileSystem* fs = nullptr;             // that of the logs; without it, a truncation saves nothing in damaged/
  ByteCount max_response_bytes{INT32_MAX};  // lowers replica.fetch.response.max.bytes to fit the memory budget
  RemoteTier* remote_tier = nullptr;        // null unless remote storage is configured
  IoPool* io_pool = nullptr;                // without it, the fetchers save new log starts themselves
};

// Shared by all fetchers of a broker. See FollowerTotals.
struct FetcherCounters {
  std::atomic<std::uint64_t> bytes_in{0};
  std::atomic<std::uint64_t> fetches{0};
  std::atomic<std::uint64_t> truncations{0};
  std::atomic<std::uint64_t> corrupt_fetches{0};
};

}  // namespace cordwood::broker
