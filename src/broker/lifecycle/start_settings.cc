#include "broker/lifecycle/start_settings.h"

#include <vector>

#include "broker/configs/cleaner_options.h"
#include "broker/metadata/image.h"
#include "protocol/security_protocol.h"

namespace cordwood::broker {

storage::LogManagerOptions log_manager_options(const Config& config) {
  storage::LogManagerOptions options;
  options.log_dirs = config.log_dirs;
  options.recovery_threads_per_dir = config.num_recovery_threads_per_data_dir;
  options.recovery_point_checkpoint_interval = config.log_flush_offset_checkpoint_interval_ms;
  options.log_start_checkpoint_interval = config.log_flush_start_offset_checkpoint_interval_ms;
  options.high_watermark_checkpoint_interval = config.replica_high_watermark_checkpoint_interval_ms;
  options.producer_expiration_check_interval = config.producer_id_expiration_check_interval_ms;
  options.flush_scheduler_interval = config.log_flush_scheduler_interval_ms;
  options.retention_check_interval = config.log_retention_check_interval_ms;
  options.retention_on_demand = config.retention_on_demand;
  options.initial_task_delay = config.log_initial_task_delay_ms;
  options.min_free = config.min_free_bytes;
  options.scrub_bytes_per_second = config.scrub_bytes_per_second;
  options.producer.expiration_ms = config.producer_id_expiration_ms;
  options.cleaner = configs::make_cleaner_options(config, metadata::Image{});
  return options;
}

Result<void> check_start_settings(const Config& config) {
  if (config.log_dirs.empty()) return Error{Errc::invalid, "log.dirs is empty; set it to at least one directory"};
  std::vector<ListenerAddress> listeners = config.advertised_listeners.value_or(std::vector<ListenerAddress>());
  listeners.insert(listeners.end(), config.listeners.begin(), config.listeners.end());
  listeners.push_back(config.controller_listener);
  for (const ListenerAddress& listener : listeners) {
    if (listener.protocol.empty() || protocol::parse_security_protocol(listener.protocol)) continue;
    return Error{Errc::invalid,
                 "listener " + listener.name + " has the unknown security protocol " + listener.protocol};
  }
  return {};
}

}  // namespace cordwood::broker
