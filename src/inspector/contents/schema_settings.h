// Where the inspector takes schemas from. Only the operator decides that; no request can name a registry or a file.
// Thread safety: free functions without shared state.
#pragma once

#include "base/result.h"
#include "broker/config.h"
#include "command/options.h"
#include "command/session.h"
#include "decoding/schemas/schema_feed.h"
#include "decoding/settings.h"
#include "io/file_system.h"
#include "security/settings.h"

namespace cordwood::inspector {

class DirectorySource;

struct SchemaSources {
  decoding::DecodingSettings settings;
  decoding::SchemaFeed feed;  // if it is empty, the schemas topic is read like any other topic of the inspector
};

// Reads cordwood.inspector.schema.*, and checks the files that they name. It contacts no registry. Fails with a message
// that names the setting or the file, and contains no secret.
Result<decoding::DecodingSettings> read_schema_settings(const broker::Config& config,
                                                        const security::Environment& environment);

// The same for the options of `cordwood inspect`. The session's file system must outlive the result.
Result<SchemaSources> read_schema_options(const cli::Options& options, cli::Session& session, DirectorySource& source);

}  // namespace cordwood::inspector
