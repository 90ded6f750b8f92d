// The decoder of `find`, with the sources of schemas that its options name.
#pragma once

#include <memory>
#include <optional>

#include "base/log.h"
#include "base/result.h"
#include "command/options.h"
#include "command/session.h"
#include "datadir/data_directory.h"
#include "decoding/decoder.h"

namespace cordwood::offline {

// Whether an option says where schemas come from. Each of those implies --decode.
bool names_schema_source(const cli::Options& options);

class FindDecoder {
 public:
  // Without an option to the contrary, schemas come from the topic _schemas in `data`. It contacts no registry yet.
  // Fails if a setting is invalid, or if a file or topic that the user has named cannot be read. `session` must
  // outlive the result.
  static Result<std::unique_ptr<FindDecoder>> open(const cli::Options& options, cli::Session& session,
                                                   const DataDirectory& data);

  const decoding::Decoder& decoder() const { return *decoder_; }
  // Why the last attempt to read the schemas topic failed. Call it only while no thread is decoding.
  const std::optional<Error>& topic_error() const { return topic_error_; }

 private:
  MemoryLogger logger_;
  std::optional<Error> topic_error_;
  std::optional<decoding::Decoder> decoder_;
};

}  // namespace cordwood::offline
