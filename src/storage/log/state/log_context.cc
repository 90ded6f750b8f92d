#include "storage/log/state/log_context.h"

#include <utility>

#include "base/resources/memory_budget.h"
#include "storage/health/log_integrity.h"
#include "storage/log/state/manifest_keeper.h"

namespace cordwood::storage {

LogContext::LogContext(LogEnvironment environment, TopicPartition partition, io::Path directory,
                       const OpenOptions& options, std::optional<Uuid> topic_id)
    : environment_(std::move(environment)),
      partition_(std::move(partition)),
      is_metadata_log_(options.is_metadata_log),
      all_directories_{std::move(directory)},
      directory_(&all_directories_.front()),
      topic_id_(topic_id),
      integrity_(std::make_unique<LogIntegrity>()),
      manifest_(std::make_unique<ManifestKeeper>(*this)),
      lifecycle_(partition_, *environment_.logger),
      config_(options.config) {}

LogContext::~LogContext() = default;

void LogContext::set_directory(const io::Path& directory) {
  all_directories_.push_front(directory);
  directory_.store(&all_directories_.front(), std::memory_order_release);
}

MemoryPool* LogContext::large_work() const {
  return environment_.memory ? environment_.memory->large_work().get() : nullptr;
}

LogConfig LogContext::config() const {
  MutexLock lock(mu_);
  return config_;
}

void LogContext::set_config(const LogConfig& config) {
  MutexLock lock(mu_);
  config_ = config;
}

Segment::Settings LogContext::segment_settings() const {
  return Segment::Settings::from(locked_config(), *environment_.random, environment_.open_files);
}

std::optional<Uuid> LogContext::topic_id() const {
  MutexLock lock(mu_);
  return topic_id_;
}

void LogContext::set_topic_id(Uuid id) {
  MutexLock lock(mu_);
  topic_id_ = id;
}

}  // namespace cordwood::storage
