// One thread of the bare server.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "../framing.h"
#include "logs.h"
#include "output.h"
#include "protocol/messages/fetch.h"

namespace cordwood::bench {

// An iteration reads once from each ready connection. It sends the response to a request before it handles the next.
// A connection that sends anything unexpected is closed.
//
// Thread safety: one thread calls run(), and any thread may call adopt().
class Loop {
 public:
  // `topics` must outlive the loop.
  Loop(net::UniqueFd epoll, Topics& topics) : epoll_(std::move(epoll)), topics_(topics) {}

  Result<void> adopt(net::UniqueFd socket);
  // Returns only if epoll fails.
  Result<void> run();

 private:
  struct Connection {
    std::shared_ptr<net::UniqueFd> socket;  // shared with its waiting fetch
    FrameBuffer input;
    Output output;
    std::shared_ptr<BareTopic> topic;  // a connection serves one topic
    bool awaits_writable = false;
  };

  Result<void> serve(Connection& connection);
  Result<void> handle(Connection& connection, MutableBytesView frame);
  Result<void> produce(Connection& connection, std::int32_t correlation_id, MutableBytesView body);
  Result<void> fetch(Connection& connection, std::int32_t correlation_id, BytesView body);
  Result<Log*> find_log(Connection& connection, Uuid topic, std::int32_t partition);
  Result<void> respond_to_waiter(const Waiter& waiter, Uuid topic, std::int32_t partition, const Log& log);
  // Sets `awaits_writable` if the socket does not take the whole response.
  Result<void> respond(Connection& connection);

  net::UniqueFd epoll_;
  Topics& topics_;
  // Kept for their capacity.
  protocol::FetchRequest fetch_request_;
  std::vector<Output::Fetched> fetched_;
  Output waiter_output_;
};

}  // namespace cordwood::bench
