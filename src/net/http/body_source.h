// A response body that is produced piece by piece, so that neither memory nor a worker is held for all of it.
//
// Put it into HttpAnswer::stream. The server sends the pieces as chunks, and requests the next one when the client has
// taken the last. If the server stops first, the final chunk is missing, which clients report as a failed download.
// Thread safety: next() runs on the server's workers, one call at a time. The destructor must not block.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "net/http/http_server.h"

namespace cordwood::net {

class BodySource : public EventStream {
 public:
  // While this many are being sent, a further response of this kind is replaced by a 503.
  static constexpr std::size_t kMaxOpen = 8;

  // Returns the next piece, or nothing at the end. An empty piece lets other requests use the worker.
  virtual std::optional<std::string> next() = 0;
};

}  // namespace cordwood::net
