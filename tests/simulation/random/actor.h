// The base of the clients that put load on the cluster. A client is a chain of callbacks on the cluster's client loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "broker/simulation/client.h"
#include "protocol/error_code.h"
#include "world.h"

namespace cordwood::broker::simulation::randomized {

using protocol::ErrorCode;

class Actor {
 public:
  Actor(World& world, std::string name);
  virtual ~Actor() = default;

  const std::string& name() const { return name_; }
  virtual void start() = 0;
  // The client stops after its next success, once it has nothing outstanding.
  void finish() { is_finishing_ = true; }
  bool is_done() const { return is_done_; }
  // The last error, for the report about a client that does not finish.
  ErrorCode last_error() const { return last_error_; }

 protected:
  struct Batch {
    WriteId write = 0;
    std::int32_t records = 0;
    ByteVector bytes;
  };

  static constexpr DurationMs kProduceTimeout{500};

  // `done` gets null if the connection failed.
  template <class Response, class Request>
  void send(NodeId node, const Request& request, std::int16_t version, std::function<void(const Response*)> done) {
    client_.send<Response>(node, request, version, [done = std::move(done)](Result<protocol::Reply<Response>> reply) {
      done(reply ? &reply->message : nullptr);
    });
  }
  // The leader as this client knows it. As with a real client, it changes only after an error.
  NodeId leader(const TopicPartition& partition);
  // Backs off, takes over the metadata of a random broker, and runs `again`.
  void retry(ErrorCode error, std::function<void()> again);
  // Reports a violation unless Kafka's clients retry after this error.
  void expect_retriable(ErrorCode error, const char* request);
  // Call this after a success. Runs `then` after a random pause, unless the client is finishing.
  void pause_or_stop(std::int64_t max_pause_ms, std::function<void()> then);
  // A new batch of a few records of random size, which is entered in the history.
  Batch new_batch(Write write, const record::BatchOptions& options);

  World& world_;
  SimulatedClient client_;
  bool is_finishing_ = false;
  bool is_done_ = false;

 private:
  std::string name_;
  std::shared_ptr<const metadata::Image> metadata_;
  ErrorCode last_error_ = ErrorCode::NONE;
};

// The error of a response to a request for one partition. A failed connection counts as NETWORK_EXCEPTION.
ErrorCode produce_error(const protocol::ProduceResponse* response);

}  // namespace cordwood::broker::simulation::randomized
