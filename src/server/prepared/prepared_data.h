// What --from adds to an ephemeral run: a private copy of the data, the settings that follow from it, and a remote
// store that keeps every change to itself. Design: docs/contributing/internals/tools.md.
//
// Thread safety: immutable.
#pragma once

#include <memory>
#include <utility>

#include "base/result.h"
#include "broker/config.h"
#include "io/file_system.h"
#include "offline/copy/private_copy.h"
#include "remote_log/stores/object_store.h"
#include "server/command_line.h"
#include "server/settings/setting_list.h"

namespace cordwood::server {

class PreparedData {
 public:
  // Copies the source of --from into `directory`, which is empty. The caller removes that, also after a failure. What
  // `environment` refers to must outlive the result. Fails with Errc::closed if a stop was requested.
  static Result<PreparedData> copy(const RunBroker& command, const io::Path& directory,
                                   const offline::CopyEnvironment& environment);

  // Adds values for keys that the user has not set. They take precedence over other defaults, so call this first.
  void add_defaults(SettingList& settings) const;
  void add_directories(SettingList& settings) const;

  // Keeps a broker with these settings away from the original's cluster and objects. Returns the value for
  // Broker::StartOptions::object_store, which is null without remote storage. Fails with Errc::invalid for a cluster
  // member, and if the store cannot be read.
  Result<std::shared_ptr<remote_log::ObjectStore>> isolate(const broker::Config& config) const;

 private:
  PreparedData(offline::PrivateCopy copy, io::Path directory, offline::CopyEnvironment environment)
      : copy_(std::move(copy)), directory_(std::move(directory)), environment_(std::move(environment)) {}

  offline::PrivateCopy copy_;
  io::Path directory_;
  offline::CopyEnvironment environment_;
};

}  // namespace cordwood::server
