// Makes new log start offsets durable, at a cost that does not depend on the number of other logs.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/io_pool.h"
#include "storage/manager/log_manager.h"

namespace cordwood::storage {

// Writes the manifests of `logs` on a few threads of `pool`, and the checkpoints if one of them fails. Then it calls
// `then` on one of those threads, with any error of LogManager::write_checkpoints(). `manager` must outlive the pool.
void save_log_starts_later(IoPool& pool, LogManager& manager, const std::vector<std::shared_ptr<PartitionLog>>& logs,
                           std::function<void(const Result<void>&)> then);

}  // namespace cordwood::storage
