// A whole broker on an in-memory file system, with one client connection.
//
// Its event loop, timers and I/O pool run on the test's thread. Its background thread runs only inside
// run_background_work(). With Durability::flushed the fsyncs of different partitions run on threads, in any order.
// Methods throw std::runtime_error when the broker does not do what they expect.
#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>

#include "base/clock.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/random.h"
#include "broker/broker.h"
#include "broker/local_connection.h"
#include "io/faulty_file_system.h"
#include "io/memory_file_system.h"

namespace cordwood::transaction_crash {

enum class Durability { page_cache, flushed };  // flushed: flush.messages=1 on every topic

class SimulatedBroker {
 public:
  // `files` and `clock` must outlive the broker.
  SimulatedBroker(io::MemFileSystem& files, ManualClock& clock, Durability durability);
  // Stops without the files of a clean shutdown, unless shut_down() was called.
  ~SimulatedBroker();
  SimulatedBroker(const SimulatedBroker&) = delete;
  SimulatedBroker& operator=(const SimulatedBroker&) = delete;

  broker::Broker& broker() { return *broker_; }
  ManualClock& clock() { return clock_; }
  io::FaultyFileSystem& calls() { return calls_; }  // sees every call of the broker to `files`
  const MemoryLogger& logger() const { return logger_; }

  // Creates the topics of the workload and both internal topics.
  void create_topics();
  // Runs the flushes after rolls, and the checkpoints that are due.
  void run_background_work();
  // Runs the event loop until `condition` holds. `what` names the condition in the exception after a minute.
  void run_until(const std::function<bool()>& condition, const std::string& what);
  void shut_down();

  // Returns the number of the request. The handler has run, but the event loop has not.
  template <class Request>
  std::uint64_t send(const Request& request, std::int16_t version) {
    protocol::Encoder body(Request::form(version));
    encode(request, body, version);
    return connection_.send(*broker_, Request::kApiKey, version, body.take()).value();
  }
  // Returns nullopt if the connection was closed instead. Records in the response are valid until the next response.
  template <class Response>
  std::optional<Response> receive(std::uint64_t request, std::int16_t version) {
    if (!wait_for_response(request)) return std::nullopt;
    Response response;
    broker::read_answer(response_bytes_, version, response).value();
    return response;
  }
  template <class Response, class Request>
  Response call(const Request& request, std::int16_t version) {
    std::optional<Response> response = receive<Response>(send(request, version), version);
    if (!response) throw std::runtime_error(std::string("the connection was closed instead of a ") + Response::kName);
    return *std::move(response);
  }
  bool has_ended(std::uint64_t request) { return connection_.is_done(request); }

 private:
  bool wait_for_response(std::uint64_t request);
  void hold_background();
  void release_background();

  ManualClock& clock_;
  SeededRandom random_{1};
  MemoryLogger logger_;
  ManualExecutor loop_;
  io::FaultyFileSystem calls_;
  broker::LocalConnection connection_;
  ByteVector response_bytes_;
  std::optional<std::promise<void>> background_hold_;
  std::unique_ptr<broker::Broker> broker_;
};

}  // namespace cordwood::transaction_crash
