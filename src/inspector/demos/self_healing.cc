// A byte flips on the leader's disk. The scrubber finds it, another replica takes over, and the batch is copied back.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/integrity/integrity_report.h"
#include "inspector/demos/cluster_stage.h"
#include "inspector/demos/scripts.h"
#include "inspector/demos/stage.h"
#include "protocol/messages/list_offsets.h"
#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::inspector::demos {
namespace {

namespace simulation = broker::simulation;

constexpr NodeId kFaultyBroker{1};

class SelfHealing {
 public:
  explicit SelfHealing(ClusterStage& stage) : stage_(stage), view_(*stage.cluster().machine(kFaultyBroker).broker()) {}

  Result<void> play() {
    TRY(show_copies());
    TRY(show_flip());
    // A repair starts with ListOffsets. It would otherwise be over before the election could be shown.
    simulation::Links& links = stage_.cluster().links();
    const simulation::InterceptorId pause = links.intercept([](const simulation::Message& message) {
      const bool is_repair = message.from == kFaultyBroker && message.is_request<protocol::ListOffsetsRequest>();
      return is_repair ? simulation::Fate::hold : simulation::Fate::deliver;
    });
    TRY(show_finding());
    TRY(show_handover());
    links.remove_interceptor(pause);
    TRY(show_repair());
    return show_outcome();
  }

 private:
  Result<void> show_copies() {
    for (const char* value : {"anna", "bert", "cleo", "dora"}) {
      TRY(stage_.produce(kFaultyBroker, value, simulation::Acks::all));
    }
    TRY(stage_.settle());
    segment_path_ = io::join(stage_.log(kFaultyBroker).directory(), segment_name_);
    return show("Three copies", "produce anna, bert, cleo and dora with acks=all",
                "Every replica has the same batches, byte for byte. Each batch carries a CRC-32C checksum that its "
                "producer computed. The first segment is full and closed, so no broker writes to it again.");
  }

  Result<void> show_flip() {
    ByteVector bytes = TRY(first_segment_on(kFaultyBroker));
    const std::size_t position = as_text(bytes).find("bert") + 1;
    bytes.at(position) ^= std::byte{0x10};
    io::FileSystem& disk = stage_.cluster().machine(kFaultyBroker).disk();
    const std::shared_ptr<io::File> file = TRY(disk.open(segment_path_, io::OpenMode::read_write));
    TRY(file->write_at(FilePosition{0}, bytes));
    return show("A byte flips", fmt::format("flip one bit in the first segment of broker {}", kFaultyBroker),
                fmt::format("The leader's disk returns {} in place of bert, and reports no error. The file has the "
                            "same size and the log has the same offsets, so the replica still counts as in sync. Only "
                            "the batch's checksum shows the change.",
                            as_text(bytes).substr(position - 1, 4)),
                {fact("changed byte", fmt::format("{} of {}", position, segment_name_), "the demo's own write")});
  }

  Result<void> show_finding() {
    TRY(stage_.wait_for("the scrubber", [&] { return view_.find(stage_.partition()) == nullptr; }));
    return show("The scrubber finds it", "wait for the scrubber",
                fmt::format("Each broker reads its closed segments in the background and verifies their checksums. "
                            "Broker {} finds the corrupt batch, records the fault on disk and closes its replica. It "
                            "deletes nothing. A Fetch request for that batch would have found the fault as well.",
                            kFaultyBroker),
                {fact("finding", faulty_replica().cause, "the scrubber")});
  }

  Result<void> show_handover() {
    TRY(stage_.wait_for("an election", [&] {
      const broker::metadata::PartitionState state = stage_.state();
      return state.leader && std::ranges::all_of(state.isr, [&](NodeId node) {
               return node != kFaultyBroker && stage_.replica(node).leadership().leader == state.leader;
             });
    }));
    const NodeId leader = stage_.state().leader.value_or(kFaultyBroker);
    TRY(show("Another replica leads", fmt::format("broker {} reports its replica as lost", kFaultyBroker),
             fmt::format("The controller removes the replica from the ISR and elects broker {}, whose copy is intact. "
                         "Broker {} keeps running and serves its other partitions. The repair starts at the same time, "
                         "but this demo delays its requests to show the steps one by one.",
                         leader, kFaultyBroker)));

    const Offset offset = TRY(stage_.produce(leader, "emil", simulation::Acks::all));
    TRY(stage_.settle());
    const api::Fact consumed = TRY(consumed_from(leader));
    return show("Clients carry on", fmt::format("produce emil to broker {}, and consume from offset 0", leader),
                fmt::format("Consumers get bert from the new leader. The {} in-sync replicas satisfy "
                            "min.insync.replicas, so the new record is acknowledged at offset {}.",
                            stage_.state().isr.size(), offset),
                {consumed});
  }

  Result<void> show_repair() {
    TRY(stage_.wait_for("the repair", [&] {
      return !view_.repair_status().latest.empty() && view_.find(stage_.partition()) != nullptr;
    }));
    const broker::FinishedRepair repair = view_.repair_status().latest.front();
    return show("The batch is copied", fmt::format("broker {} fetches the batch from another replica", kFaultyBroker),
                fmt::format("The broker copies only the corrupt range, not the whole log. It verifies the {} "
                            "bytes, writes a new segment beside the old one, and swaps the two once the new one is "
                            "durable. Then it opens the log again.",
                            repair.bytes.value),
                {fact("repair", repair.text, "the broker's list of repairs")});
  }

  Result<void> show_outcome() {
    TRY(stage_.wait_for("the ISR to grow", [&] {
      return std::ranges::count(stage_.state().isr, kFaultyBroker) > 0 &&
             faulty_replica().state == broker::IntegrityState::intact;
    }));
    TRY(stage_.settle());
    const NodeId leader = stage_.state().leader.value_or(kFaultyBroker);
    const ByteVector repaired = TRY(first_segment_on(kFaultyBroker));
    const ByteVector original = TRY(first_segment_on(leader));
    const api::Fact consumed = TRY(consumed_from(leader));
    return show("Healed", fmt::format("broker {} follows broker {}", kFaultyBroker, leader),
                fmt::format("The replica fetches the record that it missed and rejoins the ISR, which has {} replicas "
                            "again. No record was lost, and no operator had to act.",
                            stage_.state().isr.size()),
                {consumed, fact("repaired segment", repaired == original ? "identical to the leader's" : "different",
                                "a comparison of the two files")});
  }

  Result<ByteVector> first_segment_on(NodeId node) {
    return io::read_file(stage_.cluster().machine(node).disk(), segment_path_);
  }

  broker::ReplicaReport faulty_replica() const {
    // The broker has no report for a moment while it opens the repaired log.
    return broker::IntegrityReport(view_)
        .find(stage_.partition())
        .value_or(broker::ReplicaReport{.state = broker::IntegrityState::repairing});
  }

  Result<api::Fact> consumed_from(NodeId node) {
    const std::vector<std::string> values = TRY(stage_.consume(node));
    return fact("a consumer gets", fmt::format("{}", fmt::join(values, ", ")),
                fmt::format("Fetch requests to broker {}", node));
  }

  Result<void> show(std::string title, std::string does, std::string says, std::vector<api::Fact> facts = {}) {
    facts.insert(facts.begin(), fact(fmt::format("state of broker {}'s replica", kFaultyBroker),
                                     to_string(faulty_replica().state), "the metric cordwood_replicas"));
    return stage_.show(std::move(title), std::move(does), std::move(says), facts);
  }

  ClusterStage& stage_;
  const broker::View view_;  // of the faulty broker
  const std::string segment_name_ = storage::segment_file_name(Offset{0}, storage::kLogSuffix);
  io::Path segment_path_;  // the same on every broker
};

}  // namespace

Result<api::Demo> self_healing() {
  api::Demo demo;
  demo.name = "self_healing";
  demo.title = "A replica heals itself";
  demo.question = "What happens when a byte flips on one broker's disk?";
  demo.settings = {
      setting("min.insync.replicas", 2, "A write with acks=all needs at least this many in-sync replicas."),
      setting("internal.segment.bytes", 220, "A segment holds three of these batches.")};
  const std::unique_ptr<ClusterStage> stage = TRY(ClusterStage::start(std::move(demo), "orders"));
  TRY(SelfHealing(*stage).play());
  return std::move(stage->demo());
}

}  // namespace cordwood::inspector::demos
