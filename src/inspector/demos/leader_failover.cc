// A leader is cut off and replaced. When it returns, it truncates the records that no other replica copied.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "inspector/demos/cluster_stage.h"
#include "inspector/demos/scripts.h"
#include "inspector/demos/stage.h"
#include "protocol/messages/fetch.h"

namespace cordwood::inspector::demos {
namespace {

namespace simulation = broker::simulation;
using simulation::Acks;

constexpr NodeId kOldLeader{1};

std::string name_of_write(const DemoWrite& write) {
  return fmt::format("{} (acks={})", write.value, write.acks == Acks::all ? "all" : "1");
}

api::Fact response_fact(const DemoWrite& write) {
  return fact(name_of_write(write), write.outcome(), "the Produce response");
}

api::Fact consumer_fact(NodeId node, const std::vector<std::string>& values) {
  return fact("a consumer gets", fmt::format("{}", fmt::join(values, ", ")),
              fmt::format("a Fetch request to broker {}", node));
}

Result<void> show_replication(ClusterStage& stage) {
  storage::PartitionLog& leader = stage.log(kOldLeader);
  TRY(stage.produce(kOldLeader, "anna", Acks::all));
  TRY(stage.settle());
  TRY(stage.show("Three replicas in sync", "create a topic with replication factor 3 and produce anna",
                 fmt::format("Broker {} is the leader and takes all writes. The other two brokers are followers, which "
                             "copy its log with Fetch requests. All {} are in the set of in-sync replicas (ISR). Each "
                             "batch carries the epoch of the leader that appended it.",
                             kOldLeader, stage.state().isr.size())));

  const Offset offset = leader.log_end_offset();
  const DemoWrite& write = stage.send(kOldLeader, "bert", Acks::all);
  TRY(stage.wait_for("the leader's append", [&] { return leader.log_end_offset() > offset; }));
  TRY(stage.show("An acks=all write waits", "produce bert with acks=all",
                 fmt::format("The leader appends the record at offset {}, but it does not respond yet. Its high "
                             "watermark stays at {}, because the followers do not have the record. Consumers read only "
                             "below the high watermark.",
                             offset, leader.high_watermark()),
                 {response_fact(write)}));

  TRY(stage.wait_for("the acknowledgement", [&] { return write.is_acknowledged(); }));
  TRY(stage.settle());
  const std::vector<std::string> values = TRY(stage.consume(kOldLeader));
  TRY(stage.show(
      "The high watermark advances", "the followers fetch",
      fmt::format("Each follower copies the record and then fetches from offset {}, which tells the leader "
                  "how much it has. Once the whole ISR has the record, the high watermark advances to {} and "
                  "the producer gets its response. Fetch responses carry the high watermark to the "
                  "followers.",
                  leader.log_end_offset(), leader.high_watermark()),
      {response_fact(write), consumer_fact(kOldLeader, values)}));
  return {};
}

// Returns the write that is left waiting.
Result<const DemoWrite*> show_isolation(ClusterStage& stage) {
  storage::PartitionLog& leader = stage.log(kOldLeader);
  stage.cluster().isolate(kOldLeader);
  const Offset uncopied = TRY(stage.produce(kOldLeader, "cleo", Acks::leader));
  const DemoWrite& acknowledged = stage.writes().back();
  TRY(stage.show(
      "The leader is cut off", fmt::format("cut broker {} off, then produce cleo with acks=1", kOldLeader),
      fmt::format("Broker {} can reach neither the other brokers nor the controller, but clients still reach "
                  "it. With acks=1 it responds as soon as the record is in its own log. The producer is told "
                  "that offset {} was written, although no follower can copy it.",
                  kOldLeader, uncopied),
      {response_fact(acknowledged)}));

  const DemoWrite& waiting = stage.send(kOldLeader, "dora", Acks::all);
  stage.cluster().scheduler().run_for({3000});
  const std::vector<std::string> values = TRY(stage.consume(kOldLeader));
  TRY(stage.show("The high watermark is stuck", "produce dora with acks=all",
                 fmt::format("The leader's log ends at offset {}, but its high watermark stays at {}. This producer "
                             "gets no response, and consumers see neither new record. The leader cannot remove the "
                             "followers from the ISR on its own: only the controller can change the ISR.",
                             leader.log_end_offset(), leader.high_watermark()),
                 {response_fact(acknowledged), response_fact(waiting), consumer_fact(kOldLeader, values)}));
  return &waiting;
}

// Returns the new leader.
Result<NodeId> show_election(ClusterStage& stage, const DemoWrite& waiting) {
  TRY(stage.wait_for("an election", [&] {
    const broker::metadata::PartitionState state = stage.state();
    return state.leader && state.leader != kOldLeader && std::ranges::all_of(state.isr, [&](NodeId node) {
             return stage.replica(node).leadership().leader == state.leader;
           });
  }));
  const NodeId leader = stage.state().leader.value_or(kOldLeader);
  const DurationMs session = stage.cluster().machine(simulation::kController).config().broker_session_timeout_ms;
  TRY(stage.show(
      "A new leader", fmt::format("the controller fences broker {}", kOldLeader),
      fmt::format("The controller has had no heartbeat from broker {0} for {1} s "
                  "(broker.session.timeout.ms). It removes that broker from the ISR and elects broker {2} in "
                  "leader epoch {3}. Every replica in the ISR has all records below the high watermark. "
                  "Broker {0} has not heard of the election and still acts as the leader of epoch {4}.",
                  kOldLeader, session.value / 1000, leader, stage.state().leader_epoch,
                  stage.replica(kOldLeader).leadership().leader_epoch),
      {response_fact(waiting)}));

  const Offset first = TRY(stage.produce(leader, "emil", Acks::all));
  TRY(stage.produce(leader, "finn", Acks::all));
  TRY(stage.settle());
  const std::vector<std::string> values = TRY(stage.consume(leader));
  TRY(stage.show(
      "The logs diverge", fmt::format("produce emil and finn to broker {} with acks=all", leader),
      fmt::format("The new leader continues from its own log end, so these records get {}. Broker {} has "
                  "different records at the same offsets. The log end offsets do not reveal the conflict, "
                  "but the leader epochs do. The writes succeed because {} in-sync replicas satisfy "
                  "min.insync.replicas.",
                  offsets_text(first, stage.log(leader).log_end_offset()), kOldLeader, stage.state().isr.size()),
      {response_fact(waiting), consumer_fact(leader, values)}));
  return leader;
}

// What the old leader asked for, and what the new leader responded.
struct DivergingFetch {
  protocol::FetchRequest::Partition request;
  protocol::FetchResponse::DivergingEpoch response;
};

// Heals the network. Returns when a response with a diverging epoch has reached the old leader's machine.
Result<DivergingFetch> watch_first_fetch(ClusterStage& stage, NodeId leader) {
  DivergingFetch seen;
  simulation::Links& links = stage.cluster().links();
  const simulation::InterceptorId watcher = links.intercept([&](const simulation::Message& message) {
    if (message.from == kOldLeader && message.to == leader && message.is_request<protocol::FetchRequest>()) {
      for (const auto& topic : message.decode_body<protocol::FetchRequest>().topics) {
        for (const auto& partition : topic.partitions) seen.request = partition;
      }
    }
    if (message.from == leader && message.to == kOldLeader && message.is_response_to<protocol::FetchRequest>()) {
      for (const auto& topic : message.decode_body<protocol::FetchResponse>().responses) {
        for (const auto& partition : topic.partitions) seen.response = partition.diverging_epoch;
      }
    }
    return simulation::Fate::deliver;
  });
  links.heal();
  const Result<void> waited = stage.wait_for("a diverging epoch", [&] { return seen.response.end_offset >= 0; });
  links.remove_interceptor(watcher);
  if (!waited) return waited.error();
  return seen;
}

Result<void> show_return(ClusterStage& stage, NodeId leader, const DemoWrite& waiting) {
  stage.cluster().links().partition(kOldLeader, simulation::kController, simulation::LinkState::up);
  TRY(stage.wait_for("the waiting write to end", [&] { return waiting.response.has_value(); }));
  TRY(stage.show("The old leader steps down", fmt::format("broker {} reaches the controller again", kOldLeader),
                 fmt::format("Broker {} reads about epoch {} in the metadata log and becomes a follower. The waiting "
                             "write fails with {}, so its producer knows that it must retry. The producer that used "
                             "acks=1 hears nothing more.",
                             kOldLeader, stage.replica(kOldLeader).leadership().leader_epoch, waiting.outcome()),
                 {response_fact(waiting)}));

  storage::PartitionLog& follower = stage.log(kOldLeader);
  const Offset old_end = follower.log_end_offset();
  const DivergingFetch fetch = TRY(watch_first_fetch(stage, leader));
  TRY(stage.show(
      "A diverging epoch", fmt::format("broker {} fetches from broker {}", kOldLeader, leader),
      fmt::format("The follower asks for offset {} and reports that its last batch is from epoch {}. In the leader's "
                  "log, epoch {} ends at offset {}, so the follower has records that the leader never had. Instead of "
                  "records, the leader returns that epoch and offset in the DivergingEpoch field.",
                  fetch.request.fetch_offset, fetch.request.last_fetched_epoch, fetch.response.epoch,
                  fetch.response.end_offset),
      {fact("Fetch request",
            fmt::format("offset {}, last fetched epoch {}", fetch.request.fetch_offset,
                        fetch.request.last_fetched_epoch),
            "the request on the simulated network"),
       fact("DivergingEpoch", fmt::format("epoch {}, end offset {}", fetch.response.epoch, fetch.response.end_offset),
            "the response on the simulated network")}));

  TRY(stage.wait_for("the truncation", [&] { return follower.log_end_offset() < old_end; }));
  TRY(stage.show("Truncation", fmt::format("broker {} truncates its log", kOldLeader),
                 fmt::format("The follower deletes {}. Its log now ends at offset {}, and all that remains matches the "
                             "leader's log. The deleted records were never below the high watermark, so no consumer "
                             "has seen them.",
                             offsets_text(follower.log_end_offset(), old_end), follower.log_end_offset())));

  TRY(stage.wait_for("the ISR to grow", [&] { return std::ranges::count(stage.state().isr, kOldLeader) > 0; }));
  TRY(stage.settle());
  TRY(stage.show("Back in sync", fmt::format("broker {} fetches again", kOldLeader),
                 fmt::format("The follower copies the leader's records up to offset {}. After a truncation Cordwood "
                             "starts a new segment, so the replicas have the same batches in different files. The "
                             "leader asks the controller to add the follower to the ISR, which has {} replicas again. "
                             "Broker {} remains the leader.",
                             follower.log_end_offset().value - 1, stage.state().isr.size(), leader)));
  return {};
}

Result<void> show_outcome(ClusterStage& stage, NodeId leader, const DemoWrite& failed) {
  const Offset retried = TRY(stage.produce(leader, failed.value, failed.acks));
  TRY(stage.settle());
  const std::vector<std::string> values = TRY(stage.consume(leader));
  std::vector<std::string> kept;
  std::vector<std::string> lost;
  for (const DemoWrite& write : stage.writes()) {
    if (!write.is_acknowledged()) continue;
    (std::ranges::count(values, write.value) > 0 ? kept : lost).push_back(name_of_write(write));
  }
  const auto list = [](const std::vector<std::string>& names) {
    return names.empty() ? std::string("none") : fmt::format("{}", fmt::join(names, ", "));
  };
  const std::string source = "the Produce responses, compared with what a consumer gets";
  return stage.show("What was lost", fmt::format("the producer of {} retries on broker {}", failed.value, leader),
                    fmt::format("The retry is stored at offset {}. Of {}, {} are in the log, and the failover lost "
                                "{}. With acks=all, a write either survives the failover or is not acknowledged. With "
                                "acks=1, it can disappear after its producer was told that it succeeded.",
                                retried, count_of(std::ssize(kept) + std::ssize(lost), "acknowledged write"),
                                kept.size(), list(lost)),
                    {consumer_fact(leader, values), fact("acknowledged and kept", list(kept), source),
                     fact("acknowledged and lost", list(lost), source)});
}

}  // namespace

Result<api::Demo> leader_failover() {
  api::Demo demo;
  demo.name = "leader_failover";
  demo.title = "Leader failover with truncation";
  demo.question = "Which records survive when a partition's leader is cut off?";
  demo.settings = {
      setting("min.insync.replicas", 2, "A write with acks=all needs at least this many in-sync replicas.")};
  const std::unique_ptr<ClusterStage> stage = TRY(ClusterStage::start(std::move(demo), "orders"));

  TRY(show_replication(*stage));
  const DemoWrite* waiting = TRY(show_isolation(*stage));
  const NodeId leader = TRY(show_election(*stage, *waiting));
  TRY(show_return(*stage, leader, *waiting));
  TRY(show_outcome(*stage, leader, *waiting));
  return std::move(stage->demo());
}

}  // namespace cordwood::inspector::demos
