// kafka-server-stop: finds the current user's brokers in /proc and sends SIGTERM to the selected ones.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "command/options.h"
#include "command/session.h"
#include "io/file_system.h"
#include "server/settings/variables.h"

namespace cordwood::server {

// Runs the command with its options --node-id and --process-role. Returns 0 if at least one broker was selected and all
// selected brokers were signalled, otherwise 1. Invalid arguments are an error, and then no process is signalled.
Result<int> stop_brokers(const cli::Options& options, cli::Session& session);

// Returns the node.id of the broker that was started with `command_line` (the program first). `process` is its
// directory in /proc; the properties file is read through the links `cwd` and `root` there, as the broker would see it.
// `variables` is its environment. Fails if the properties file cannot be read or holds no valid id.
Result<NodeId> node_id_of_process(io::FileSystem& fs, const io::Path& process,
                                  const std::vector<std::string>& command_line, const Variables& variables = {});

}  // namespace cordwood::server
