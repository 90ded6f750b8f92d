// The last step of a ControllerNode's handlers: write the records of a decision, and respond after the flush.
//
// Thread safety: the controller's executor only.
#pragma once

#include <memory>
#include <utility>

#include "broker/controller_node/controller_apis.h"
#include "broker/exchange.h"
#include "broker/metadata/controller/cluster/draft.h"
#include "protocol/error_code.h"

namespace cordwood::broker::controller_node {

inline constexpr protocol::ErrorCode kNotWritten = protocol::ErrorCode::KAFKA_STORAGE_ERROR;

// Even a decision without records may rest on records that are not flushed yet.
template <class Response>
void respond_when_flushed(const Services& services, Exchange exchange, Response response) {
  services.committer.when_flushed(
      [waiting = std::make_shared<Exchange>(std::move(exchange)), response = std::move(response)](bool is_committed) {
        if (!is_committed) return waiting->close("the controller has stopped");
        waiting->answer(response);
      });
}

// `not_written` is the response if the disk has no space for the records.
template <class Response>
void commit(const Services& services, Exchange exchange, metadata::cluster::Decided<Response> decided,
            Response not_written) {
  const bool is_written = services.committer.write(std::move(decided.changes));
  respond_when_flushed(services, std::move(exchange),
                       is_written ? std::move(decided.response) : std::move(not_written));
}

template <class Response>
void commit(const Services& services, Exchange exchange, metadata::cluster::Decided<Response> decided) {
  commit(services, std::move(exchange), std::move(decided), Response{.error_code = kNotWritten});
}

}  // namespace cordwood::broker::controller_node
