// Builds a broker's Config from all of its sources. A later source takes precedence:
//
//   1. the defaults of the container image, if CORDWOOD_CONTAINER is set
//   2. the properties file; without one, the file mounted into the container, then KAFKA_* and CLUSTER_ID
//   3. --ephemeral
//   4. --override, --data-dir, --port and --remote-storage
//   5. --broker-override, for its broker only
//
// As with Kafka, the -D options in KAFKA_OPTS count with or without a properties file. So do the AWS_* variables.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "broker/config.h"
#include "io/file_system.h"
#include "server/command_line.h"
#include "server/settings/variables.h"

namespace cordwood::server {

class PreparedData;

struct SettingSources {
  io::FileSystem& files;
  const Variables& variables;
  // Optional. Translates a path, for a caller that reads the settings of another process.
  std::function<io::Path(const io::Path&)> locate;
  const PreparedData* prepared = nullptr;  // with --from
};

struct BrokerSettings {
  broker::Config config;
  // The user did not choose the inspector's address, so the broker starts without the inspector if it is in use.
  bool inspector_is_optional = false;
  // The complete settings of each broker that --broker-override names.
  std::map<NodeId, broker::Config> own_configs = {};
};

bool is_in_container(const Variables& variables);

// Whether the broker is ephemeral and the command line names no data directory.
bool needs_temporary_directory(const RunBroker& command);

// Returns the settings of the file or the environment, then those of --override. Placeholders are not resolved.
Result<std::vector<broker::Setting>> read_user_settings(const RunBroker& command, const SettingSources& sources,
                                                        Logger& logger);

// Writes nothing. `temporary_directory` becomes the data directory if it is given. Errors are one sentence that names
// the file and line, the variable or the flag.
Result<BrokerSettings> load_broker_settings(const RunBroker& command, const SettingSources& sources,
                                            const std::optional<io::Path>& temporary_directory, Logger& logger);

// Reads only the listener settings, so a caller need not have access to the broker's secrets.
Result<broker::ListenerAddress> first_client_listener(const RunBroker& command, const SettingSources& sources);

// The host at which a client on this machine reaches `listener`.
std::string local_host_of(const broker::ListenerAddress& listener);

}  // namespace cordwood::server
