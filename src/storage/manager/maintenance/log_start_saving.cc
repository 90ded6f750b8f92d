#include "storage/manager/maintenance/log_start_saving.h"

#include <array>
#include <atomic>
#include <utility>

#include "storage/log/state/manifest_keeper.h"

namespace cordwood::storage {
namespace {

// Their addresses are lanes of the pool, so the fsyncs overlap but leave threads for other work.
constexpr std::array<char, 3> kLogStartLanes{};

}  // namespace

void save_log_starts_later(IoPool& pool, LogManager& manager, const std::vector<std::shared_ptr<PartitionLog>>& logs,
                           std::function<void(const Result<void>&)> then) {
  const auto has_failed = std::make_shared<std::atomic<bool>>(false);
  std::vector<IoPool::Task> tasks;
  for (const std::shared_ptr<PartitionLog>& log : logs) {
    auto save = [log, has_failed] {
      const Result<bool> saved = log->manifest().save_log_start();
      if (!saved || !*saved) has_failed->store(true);
    };
    tasks.push_back({&kLogStartLanes[tasks.size() % kLogStartLanes.size()], std::move(save)});
  }
  pool.post_all(std::move(tasks), [&manager, has_failed, then = std::move(then)] {
    then(has_failed->load() ? manager.write_checkpoints() : Result<void>());
  });
}

}  // namespace cordwood::storage
