// What running one broker and running a local cluster share: the settings, the temporary directory, the ready line, and
// the ways in which the process is told to stop.
//
// Thread safety: the main thread, except for the const methods, inspector_options() and halt().
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "base/result.h"
#include "broker/broker.h"
#include "decoding/settings.h"
#include "io/file_system.h"
#include "node/monitoring_options.h"
#include "server/command_line.h"
#include "server/control/control_port.h"
#include "server/lifecycle/parent_watch.h"
#include "server/lifecycle/temporary_directory.h"
#include "server/lifecycle/token_file.h"
#include "server/lifecycle/unsynced_file_system.h"
#include "server/settings/broker_settings.h"

namespace cordwood::server {

class ProcessRun {
 public:
  // The arguments must outlive this object, and this object must outlive the brokers.
  ProcessRun(const RunBroker& command, Clock& clock, MonotonicNs began, Logger& logger);

  const RunBroker& command() const { return command_; }
  Logger& logger() const { return logger_; }
  io::FileSystem& disk() { return disk_; }
  DurationNs elapsed() const { return clock_.monotonic() - began_; }
  // Whether the ready line is for a program.
  bool prints_json() const { return command_.ephemeral || command_.log_format == LogFormat::json; }

  // Also creates the temporary directory of --ephemeral, which is removed with this object, and copies the data of
  // --from into it. A secured broker without cordwood.inspector.token gets a generated one, which then counts as
  // configured and is therefore never printed.
  Result<BrokerSettings> load_settings();
  storage::LogEnvironment environment(const broker::Config& config);
  broker::Broker::StartOptions start_options() const;
  // Serves the control API of these brokers. Returns null unless the process is ephemeral.
  Result<std::unique_ptr<ControlPort>> open_control_port(std::unique_ptr<ControlledBrokers> brokers,
                                                         const broker::Config& config);
  // Valid after load_settings().
  const decoding::DecodingSettings& schema_settings() const { return schema_settings_; }
  // `cluster` is null for a broker that has the process to itself.
  node::MonitoringOptions inspector_options(node::ClusterControl* cluster);

  // Returns the exit code if the start failed because the process was told to stop.
  std::optional<int> exit_code_if_interrupted(const Error& start_error);
  // Writes that token to a file, and returns its path. Returns an empty string if there is no such token, or if the
  // file cannot be written. Call it once the brokers hold their directories.
  std::string publish_generated_token(const broker::Config& config);
  // Prints the line, notifies the service manager, and returns when the process is told to stop.
  void serve_until_stop_request(const std::string& ready_line);
  // Removes the temporary directory and exits with code 1, without an orderly stop.
  [[noreturn]] void halt();

 private:
  void notify(std::string_view state);
  bool is_stop_requested() const;
  // Returns the signal, or nullopt if the parent has exited.
  std::optional<int> wait_for_stop_request();

  const RunBroker& command_;
  Clock& clock_;
  const MonotonicNs began_;
  Logger& logger_;
  const std::unique_ptr<ParentWatch> parent_;         // null unless ephemeral
  const std::shared_ptr<broker::FaultRules> faults_;  // null without --faults
  const Variables variables_ = own_variables();
  SystemRandom random_;
  io::PosixFileSystem disk_;
  UnsyncedFileSystem unsynced_disk_{disk_};
  std::unique_ptr<TemporaryDirectory> temporary_;
  std::shared_ptr<remote_log::ObjectStore> object_store_;  // null unless --from has remote storage
  decoding::DecodingSettings schema_settings_;
  std::optional<std::string> generated_token_;
  std::unique_ptr<TokenFile> token_file_;
};

}  // namespace cordwood::server
