// A segment is uploaded, deleted locally, read from the store and deleted there. An outage in between loses nothing.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/tiering/remote_log_manager.h"
#include "inspector/demos/cluster_stage.h"
#include "inspector/demos/scripts.h"
#include "inspector/demos/stage.h"
#include "inspector/sources/live_source.h"
#include "inspector/tiers/tiers_view.h"
#include "remote_log/stores/faulty_store.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::inspector::demos {
namespace {

constexpr NodeId kTieredBroker{1};
constexpr DurationMs kDemoLocalRetention{10'000};
constexpr DurationMs kDemoRetention{30'000};

class TieredStorage {
 public:
  explicit TieredStorage(ClusterStage& stage)
      : stage_(stage),
        broker_(*stage.cluster().machine(kTieredBroker).broker()),
        store_(stage.cluster().remote_store()) {}

  Result<void> play() {
    TRY(show_roll());
    TRY(show_upload());
    TRY(show_local_deletion());
    TRY(show_remote_read());
    TRY(show_outage());
    TRY(show_recovery());
    return show_remote_retention();
  }

 private:
  Result<void> show_roll() {
    TRY(produce({"anna", "bert", "cleo", "dora"}));
    return show("A segment is closed", "produce anna, bert, cleo and dora",
                "The topic is tiered, but writes go to the local disk as always. The first segment is full, so the "
                "broker has rolled a new one. Only closed segments are copied to remote storage.");
  }

  Result<void> show_upload() {
    TRY(run_remote_tasks());
    return show("The upload", "run the copy task",
                fmt::format("The leader copies the closed segment with its indexes to the store. It records the start "
                            "and the end of the copy in __remote_log_metadata, which is the only list of remote "
                            "segments. Offsets up to {} are now in both places.",
                            highest_remote()));
  }

  Result<void> show_local_deletion() {
    wait_until(6);
    TRY(produce({"emil", "finn"}));
    wait_until(11);
    broker_.logs().check_retention();
    return show("The local copy is deleted", "produce emil and finn; at t = 11 s, run the retention check",
                fmt::format("The first segment is older than local.retention.ms and has been copied, so the broker "
                            "frees its disk space. The local start moves to {}, but the log still starts at {}.",
                            log().tiering().local_start_offset(), log().log_start_offset()));
  }

  Result<void> show_remote_read() {
    const api::Fact consumed = TRY(consume());
    return show("A remote read", "consume from offset 0",
                "The broker finds the segment for offset 0 in its list of remote segments, and reads it from the "
                "store on a thread of its own. The consumer sends ordinary Fetch requests and notices no difference.",
                {consumed, fact("reads from the store", store_.calls(remote_log::StoreCall::read), "the store")});
  }

  Result<void> show_outage() {
    store_.set_unreachable(true);
    wait_until(17);
    TRY(produce({"gina"}));
    TRY(run_remote_tasks());
    broker_.logs().check_retention();
    return show(
        "The store is down", "cut off the store; produce gina; run the copy task and the retention check",
        fmt::format("The write succeeds, because it needs only the disk. The upload of segment {} fails, and the "
                    "broker marks the attempt for deletion. The local segment is older than local.retention.ms, but it "
                    "is kept until it has a copy. An outage costs disk space, and no records.",
                    log().tiering().local_start_offset()));
  }

  Result<void> show_recovery() {
    store_.heal();
    TRY(run_remote_tasks());
    broker_.logs().check_retention();
    const api::Fact consumed = TRY(consume());
    return show("The store is back", "restore the store; run the copy task and the retention check; consume",
                fmt::format("The next attempt copies the segment, and local retention then deletes it from the disk. "
                            "The local start is {}, and a consumer still gets every record.",
                            log().tiering().local_start_offset()),
                {consumed});
  }

  Result<void> show_remote_retention() {
    wait_until(31);
    TRY(run_remote_tasks());
    const api::Fact consumed = TRY(consume());
    return show("Remote retention", "at t = 31 s, run the expiration task; consume from the log start",
                fmt::format("retention.ms applies to the whole log. The oldest remote segment has exceeded it, so the "
                            "leader moves the log start to {} and then deletes the segment's objects. This is the "
                            "first step in which records are deleted.",
                            log().log_start_offset()),
                {consumed});
  }

  storage::PartitionLog& log() { return stage_.log(kTieredBroker); }
  Offset highest_remote() { return log().tiering().highest_remote_offset().value_or(Offset{-1}); }

  void wait_until(std::int64_t second) {
    broker::simulation::Scheduler& scheduler = stage_.cluster().scheduler();
    scheduler.run_for(TimestampMs{stage_.demo().starts_ms + second * 1000} - scheduler.now());
  }

  Result<void> produce(std::initializer_list<const char*> values) {
    for (const char* value : values) TRY(stage_.produce(kTieredBroker, value, broker::simulation::Acks::all));
    return {};
  }

  Result<api::Fact> consume() {
    const std::vector<std::string> values = TRY(stage_.consume(kTieredBroker));
    return fact("a consumer gets", fmt::format("{}", fmt::join(values, ", ")), "Fetch requests");
  }

  Result<void> run_remote_tasks() {
    const auto is_done = std::make_shared<bool>(false);
    broker_.remote_logs()->run_now([is_done] { *is_done = true; });
    return stage_.wait_for("the remote tasks", [&] { return *is_done; });
  }

  Result<void> show(std::string title, std::string does, std::string says, std::vector<api::Fact> facts = {}) {
    const Clock& clock = stage_.cluster().scheduler();
    const broker::View view(broker_);
    LiveSource source(view, clock, clock.now());
    const PartitionAt at = TRY(source.partition(stage_.partition()));
    api::Tiers tiers = TRY(view_tiers(at, {}, clock.now()));
    facts.push_back(fact("copy lag", count_of(tiers.lag_segments.value_or(0), "segment"), "the closed local segments"));
    if (tiers.last_error) facts.push_back(fact("last error", *tiers.last_error, "the copy task"));
    TRY(stage_.show(std::move(title), std::move(does), std::move(says), facts));
    stage_.demo().steps.back().logs.front().tiers = std::move(tiers);
    return {};
  }

  ClusterStage& stage_;
  broker::Broker& broker_;
  remote_log::FaultyStore& store_;
};

}  // namespace

Result<api::Demo> tiered_storage() {
  api::Demo demo;
  demo.name = "tiered_storage";
  demo.title = "Tiered storage";
  demo.question = "How can a topic outgrow its disks?";
  demo.settings = {
      setting("remote.storage.enable", "true", "Closed segments are copied to remote storage."),
      setting("local.retention.ms", kDemoLocalRetention.value, "A copied segment stays this long on the disk."),
      setting("retention.ms", kDemoRetention.value, "A segment stays this long in remote storage."),
      setting("internal.segment.bytes", 220, "A segment holds three of these batches."),
      setting("file.delete.delay.ms", 0, "The files of a deleted segment are removed without a delay.")};
  // The periodic tasks never become due, so each step runs the ones that it shows.
  const broker::simulation::ClusterOptions options{
      .brokers = 1,
      .settings = {{"remote.log.manager.task.interval.ms", "3600000"}, {"log.initial.task.delay.ms", "3600000"}},
      .is_single_node = true,
      .has_remote_storage = true};
  const std::unique_ptr<ClusterStage> stage = TRY(ClusterStage::start(std::move(demo), "orders", options));
  TRY(TieredStorage(*stage).play());
  return std::move(stage->demo());
}

}  // namespace cordwood::inspector::demos
