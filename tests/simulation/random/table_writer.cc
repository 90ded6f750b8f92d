#include <iterator>
#include <optional>
#include <string>

#include "protocol/messages/init_producer_id.h"
#include "workload.h"

namespace cordwood::broker::simulation::randomized {
namespace {

// It has one batch in flight, so World::table_contents is exact once the writer is done.
class TableWriter final : public Actor {
 public:
  explicit TableWriter(World& world) : Actor(world, "table-writer") {}

  void start() override {
    send<protocol::InitProducerIdResponse>(
        world_.any_broker(), protocol::InitProducerIdRequest{.transactional_id = std::nullopt}, 5,
        [this](const protocol::InitProducerIdResponse* response) {
          const ErrorCode error = response == nullptr ? ErrorCode::NETWORK_EXCEPTION : response->error_code;
          if (error != ErrorCode::NONE) {
            expect_retriable(error, "InitProducerId");
            return retry(error, [this] { start(); });
          }
          next_ = {
              .producer_id = response->producer_id, .producer_epoch = response->producer_epoch, .base_sequence = 0};
          write();
        });
  }

 private:
  // A deleted key is never written again, so no later record hides a value that has come back.
  void write() {
    record::BatchBuilder builder(next_);
    auto& contents = world_.table_contents;
    for (std::int64_t count = world_.between(1, 2); count > 0; --count) {
      const bool is_new = contents.empty() || world_.one_in(3);
      const std::string key = is_new ? fmt::format("key{}", next_.base_sequence)
                                     : std::next(contents.begin(), world_.between(0, std::ssize(contents) - 1))->first;
      std::optional<BytesView> value;
      if (is_new || !world_.one_in(3)) {
        value = as_bytes(contents[key] = fmt::format("value{:.<40}", next_.base_sequence));
      } else {
        contents.erase(key);
        ++world_.coverage["tombstones"];
      }
      builder.add(world_.cluster.scheduler().now(), as_bytes(key), value);
      ++next_.base_sequence;
    }
    batch_ = builder.build();
    send_batch();
  }

  void send_batch() {
    const NodeId node = leader(world_.table);
    const bool is_stale = world_.is_stale(node, world_.table);
    send<protocol::ProduceResponse>(node, produce_request(world_.table, batch_, Acks::all, kProduceTimeout),
                                    kProduceVersion, [this, is_stale](const auto* response) {
                                      const ErrorCode error = produce_error(response);
                                      if (error == ErrorCode::NONE) return pause_or_stop(150, [this] { write(); });
                                      if (!is_stale || error != ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)
                                        expect_retriable(error, "Produce");
                                      retry(error, [this] { send_batch(); });
                                    });
  }

  record::BatchOptions next_;
  ByteVector batch_;
};

}  // namespace

std::unique_ptr<Actor> table_writer(World& world) {
  return std::make_unique<TableWriter>(world);
}

}  // namespace cordwood::broker::simulation::randomized
