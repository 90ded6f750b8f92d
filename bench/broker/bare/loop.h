// One thread of the bare server.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "../framing.h"
#include "logs.h"
#include "output.h"
#include "protocol/messages/fetch.h"

namespace cordwood::bench {

// Which batches share a write.
enum class Gathering : std::uint8_t { per_read, across_connections };

// An iteration reads once from each ready connection, and sends once on each.
// A connection that sends anything unexpected is closed.
//
// Thread safety: one thread calls run(), and any thread may call adopt().
class Loop {
 public:
  // `topics` must outlive the loop.
  Loop(net::UniqueFd epoll, Topics& topics, Gathering gathering)
      : epoll_(std::move(epoll)), topics_(topics), gathering_(gathering) {}

  // `port` is the listener's. `tls` is null for plaintext.
  Result<void> adopt(net::UniqueFd socket, std::uint16_t port, std::unique_ptr<net::Transport> tls);
  // Returns only if a log cannot be written or epoll fails.
  Result<void> run();

 private:
  struct Connection {
    std::shared_ptr<net::UniqueFd> socket;  // shared with its waiting fetch
    std::unique_ptr<net::Transport> tls;
    std::uint16_t port = 0;
    FrameBuffer input;
    Output output;
    std::shared_ptr<BareTopic> topic;  // a connection serves one topic
    bool awaits_writable = false;
    bool has_failed = false;
  };
  struct Append {
    BareTopic* topic;
    std::int32_t partition;
    std::uint32_t arrival;
    MutableBytesView batch;  // in the connection's input
    Connection* connection;
    std::size_t base_offset_position;
  };

  Result<void> receive(Connection& connection);
  Result<void> produce(Connection& connection, std::int16_t version, std::int32_t correlation_id,
                       MutableBytesView body);
  // Returns the id of that topic.
  Result<Uuid> read_topic_name(Connection& connection, ByteReader& reader);
  Result<void> fetch(Connection& connection, std::int32_t correlation_id, BytesView body);
  Result<Log*> find_log(Connection& connection, Uuid topic, std::int32_t partition);
  Result<void> write_and_respond();
  Result<void> write_partition(std::span<const Append> appends);
  Result<void> respond_to_waiter(const Waiter& waiter, BareTopic& topic, std::int32_t partition);
  Result<void> respond(Connection& connection);

  net::UniqueFd epoll_;
  Topics& topics_;
  Gathering gathering_;
  std::vector<Connection*> served_;  // since the last write_and_respond()
  std::vector<Append> appends_;
  std::size_t append_bytes_ = 0;
  // Kept for their capacity.
  std::vector<iovec> batches_;
  protocol::FetchRequest fetch_request_;
  std::vector<Output::Fetched> fetched_;
  Output waiter_output_;
};

}  // namespace cordwood::bench
