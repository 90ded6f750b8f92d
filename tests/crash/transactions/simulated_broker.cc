#include "simulated_broker.h"

#include <thread>
#include <utility>
#include <vector>

#include "broker/metadata/topic_name.h"
#include "broker/topic_creation.h"
#include "history.h"
#include "protocol/messages/create_topics.h"

namespace cordwood::transaction_crash {
namespace {

broker::Config make_config(Durability durability) {
  std::vector<std::pair<std::string, std::string>> settings{
      {"log.dirs", "/data"},
      {"offsets.topic.num.partitions", "1"},
      {"transaction.state.log.num.partitions", "1"},
      {"num.recovery.threads.per.data.dir", "1"},
      // The workload decides when to compact. A second pass after a timeout removes markers.
      {"log.cleaner.enable", "false"},
      {"log.cleaner.dedupe.buffer.size", "65536"},
      {"log.cleaner.io.buffer.size", "16384"},
      {"log.cleaner.delete.retention.ms", "1000"},
      {"log.index.size.max.bytes", "1024"},
  };
  if (durability == Durability::flushed) settings.emplace_back("log.flush.interval.messages", "1");
  MemoryLogger warnings;
  return broker::Config::from_properties(settings, warnings).value();
}

}  // namespace

SimulatedBroker::SimulatedBroker(io::MemFileSystem& files, ManualClock& clock, Durability durability)
    : clock_(clock), loop_(clock), calls_(files), connection_(1, loop_) {
  static const broker::Config kPageCache = make_config(Durability::page_cache);
  static const broker::Config kFlushed = make_config(Durability::flushed);
  broker::Broker::StartOptions options;
  options.timer_executor = &loop_;
  options.io_executor = &loop_;
  auto started = broker::Broker::start({&calls_, &clock_, &random_, &logger_},
                                       durability == Durability::flushed ? kFlushed : kPageCache, options);
  if (!started) throw std::runtime_error("the broker does not start: " + started.error().message());
  broker_ = std::move(*started);
  hold_background();
}

SimulatedBroker::~SimulatedBroker() {
  calls_.before_each_call({});
  release_background();
  broker_.reset();
}

void SimulatedBroker::create_topics() {
  protocol::CreateTopicsRequest request;
  const auto add = [&](const std::string& name, std::int32_t partitions, const std::string& policy) {
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.num_partitions = partitions;
    topic.replication_factor = 1;
    topic.configs.push_back({"cleanup.policy", policy});
  };
  add(data_partition(0).topic, kCompactedPartition, "delete");
  add(data_partition(kCompactedPartition).topic, 1, "compact");
  for (const auto name : {broker::metadata::kConsumerOffsets, broker::metadata::kTransactionState}) {
    request.topics.push_back(broker::automatic_topic(broker_->config(), std::string(name)));
  }
  for (const auto& topic : call<protocol::CreateTopicsResponse>(request, 7).topics) {
    if (topic.error_code != protocol::ErrorCode::NONE) throw std::runtime_error("cannot create " + topic.name);
  }
}

void SimulatedBroker::hold_background() {
  const auto held = std::make_shared<std::promise<void>>();
  // Scheduled rather than posted, so that it comes after the timers that are due.
  broker_->background().schedule(clock_.monotonic(),
                                 [held, released = background_hold_.emplace().get_future().share()] {
                                   held->set_value();
                                   released.wait();
                                 });
  held->get_future().wait();
}

void SimulatedBroker::release_background() {
  if (background_hold_) background_hold_->set_value();
  background_hold_.reset();
}

void SimulatedBroker::run_background_work() {
  release_background();
  hold_background();
}

void SimulatedBroker::run_until(const std::function<bool()>& condition, const std::string& what) {
  const SystemClock real_time;
  const MonotonicNs deadline = real_time.monotonic() + to_ns(DurationMs{60'000});
  for (loop_.run_ready(); !condition(); loop_.run_ready()) {
    if (real_time.monotonic() > deadline) throw std::runtime_error("timed out waiting for " + what);
    std::this_thread::yield();
  }
}

void SimulatedBroker::shut_down() {
  release_background();
  const Result<void> stopped = broker_->shut_down();
  if (!stopped) throw std::runtime_error("the shutdown failed: " + stopped.error().message());
  loop_.run_ready();
}

bool SimulatedBroker::wait_for_response(std::uint64_t request) {
  run_until([&] { return has_ended(request); }, "a response");
  broker::LocalOutcome outcome = connection_.wait(request).value();
  response_bytes_ = std::move(outcome.bytes);
  return outcome.kind == broker::LocalOutcome::Kind::answered;
}

}  // namespace cordwood::transaction_crash
