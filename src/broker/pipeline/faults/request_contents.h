// What a request holds, as far as rules ask about it. Each part is read when it is first needed.
//
// Thread safety: the event loop of the exchange. The exchange must outlive it, and its body must not change.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/uuid.h"
#include "broker/api/partition_errors.h"
#include "broker/exchange.h"
#include "protocol/request_outline.h"
#include "protocol/wire.h"

namespace cordwood::broker {

// Returns nullopt if the request is malformed. Unlike Exchange::decode(), this leaves the connection open.
template <class Request>
std::optional<Request> peek_request(Exchange& exchange) {
  Request request;
  protocol::Decoder decoder(exchange.body(), Request::form(exchange.version()));
  decode(request, decoder, exchange.version());
  return decoder.ok() ? std::optional(std::move(request)) : std::nullopt;
}

// Outlines the body of a request, or a copy of it. Returns nullopt if it is malformed or beyond the limits of its API.
std::optional<protocol::RequestEntry> outline_body(const Exchange& exchange, BytesView body);

class RequestContents {
 public:
  RequestContents(Broker& broker, Exchange& exchange) : broker_(broker), exchange_(exchange) {}

  const Exchange& exchange() const { return exchange_; }

  // Returns null if outline_body() fails.
  const protocol::RequestEntry* outline();

  // Whether the request is about a selected topic or partition. This includes what it only implies: the partitions of
  // its session, and for Metadata all topics and the partitions of each.
  bool has_any(const PartitionSelector& selector);

 private:
  struct Subject {
    std::string topic;
    Uuid topic_id;
    std::optional<std::int32_t> partition;
    auto operator<=>(const Subject&) const = default;
  };

  std::vector<Subject> read_subjects();
  std::vector<Subject> named_subjects();
  std::vector<Subject> fetch_subjects();
  std::vector<Subject> share_fetch_subjects();
  std::vector<Subject> metadata_subjects();

  Broker& broker_;
  Exchange& exchange_;
  bool is_outlined_ = false;
  std::optional<protocol::RequestEntry> outline_;
  std::optional<std::vector<Subject>> subjects_;
};

}  // namespace cordwood::broker
