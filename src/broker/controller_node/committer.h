// Writes the records of decisions, and holds back what depends on them until they are flushed. The decisions that are
// queued on the executor together share one flush.
//
// Thread safety: the controller's executor only.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/log.h"
#include "broker/controller_node/controller_log.h"
#include "broker/metadata/controller/cluster/draft.h"

namespace cordwood::broker::controller_node {

class Committer {
 public:
  // `on_flush` runs after each flush, also after one that failed. The other arguments must outlive the object.
  Committer(ControllerLog& log, Executor& executor, Logger& logger, std::function<void()> on_flush)
      : log_(log), executor_(executor), logger_(logger), on_flush_(std::move(on_flush)) {}

  // Returns false if the records were not written, and logs why.
  bool write(metadata::cluster::Changes changes);
  // Runs `then` once everything written so far is flushed, which may be at once. Its argument is false if that failed.
  void when_flushed(std::function<void(bool is_committed)> then);
  void flush();

 private:
  ControllerLog& log_;
  Executor& executor_;
  Logger& logger_;
  std::function<void()> on_flush_;
  std::vector<std::function<void(bool)>> waiting_;
  bool is_flush_posted_ = false;
  bool has_reported_full_disk_ = false;
  std::vector<std::string> last_warnings_;
};

}  // namespace cordwood::broker::controller_node
