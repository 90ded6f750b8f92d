#include "broker/controller_node/committer.h"

#include <cstddef>
#include <memory>

namespace cordwood::broker::controller_node {
namespace {

// One operation can affect thousands of partitions.
constexpr std::size_t kMaxWarningsPerOperation = 20;

void log_broker_changes(Logger& logger, const metadata::Image& before, const metadata::Image& after) {
  for (const auto& [id, broker] : after.brokers) {
    const auto old = before.brokers.find(id);
    if (old == before.brokers.end() || old->second.epoch != broker.epoch) {
      logger.info("The controller registered broker {} with epoch {}", id, broker.epoch);
    } else if (old->second.fenced != broker.fenced) {
      logger.info("The controller {} broker {}", broker.fenced ? "fenced" : "unfenced", id);
    } else if (old->second.in_controlled_shutdown != broker.in_controlled_shutdown) {
      logger.info("The controller moved the leaderships of broker {}, which is shutting down", id);
    }
  }
  for (const auto& [id, broker] : before.brokers) {
    if (!after.brokers.contains(id)) logger.info("The controller unregistered broker {}", id);
  }
}

void log_warnings(Logger& logger, const std::vector<std::string>& warnings) {
  for (std::size_t i = 0; i < warnings.size(); ++i) {
    if (i == kMaxWarningsPerOperation) return logger.warn("{} similar warnings are not shown", warnings.size() - i);
    logger.warn("{}", warnings[i]);
  }
}

}  // namespace

bool Committer::write(metadata::cluster::Changes changes) {
  const bool has_records = !changes.records.empty();
  const std::shared_ptr<const metadata::Image> before = log_.newest();
  const Result<void> written = log_.append(std::move(changes.records));
  if (has_records && !std::exchange(is_flush_posted_, true)) executor_.post([this] { flush(); });
  if (!written) {
    const Error& why = written.error();
    if (why.code == Errc::no_space && !std::exchange(has_reported_full_disk_, true)) {
      logger_.error("Metadata changes fail with KAFKA_STORAGE_ERROR: {}. Delete topics or free some space",
                    why.message());
    } else if (why.code != Errc::no_space && why.code != Errc::closed) {
      logger_.error("A metadata change was rejected: {}", why.message());
    }
    return false;
  }
  if (has_records) {
    has_reported_full_disk_ = false;
    log_broker_changes(logger_, *before, *log_.newest());
  }
  // A rejected broker repeats its request.
  if (!changes.warnings.empty() && (has_records || changes.warnings != last_warnings_)) {
    log_warnings(logger_, changes.warnings);
    last_warnings_ = std::move(changes.warnings);
  }
  return true;
}

void Committer::when_flushed(std::function<void(bool)> then) {
  if (!log_.is_open()) return then(false);
  if (!log_.has_unflushed_records()) return then(true);
  waiting_.push_back(std::move(then));
}

void Committer::flush() {
  is_flush_posted_ = false;
  const bool is_committed = log_.flush().has_value();
  // The brokers' fetches go first. A broker then tends to know a change before it relays the response to its client.
  on_flush_();
  for (const auto& then : std::exchange(waiting_, {})) then(is_committed);
}

}  // namespace cordwood::broker::controller_node
