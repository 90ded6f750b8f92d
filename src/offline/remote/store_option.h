// Opens the remote store that the options of a command name (command/remote_options.h).
#pragma once

#include <memory>
#include <string_view>

#include "base/result.h"
#include "command/options.h"
#include "command/session.h"
#include "datadir/remote/read_only_store.h"

namespace cordwood::offline {

// Ends the warnings about records that a command has left out for lack of a store.
inline constexpr std::string_view kStoreAdvice = "pass --remote-storage URL, or the broker's settings with --config";

// Returns null if no store is named. Warnings go to stderr, after the name of the command.
Result<std::unique_ptr<ReadOnlyStore>> open_named_store(const cli::Options& options, cli::Session& session,
                                                        std::string_view command);

}  // namespace cordwood::offline
