#include "broker/metadata/controller/controller.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <future>
#include <set>

#include "base/mutex.h"
#include "broker/common/worker_executor.h"
#include "broker/metadata/controller/broker_lifecycle.h"
#include "broker/metadata/decision_index.h"
#include "broker/metadata/controller/deferred_start.h"
#include "broker/metadata/controller/directory_identity.h"
#include "broker/metadata/controller/sole_voter.h"
#include "broker/metadata/detail/delta_builder.h"
#include "broker/metadata/features.h"
#include "broker/metadata/image_chain.h"
#include "broker/metadata/log/metadata_log.h"
#include "broker/metadata/log/start_reserve.h"
#include "storage/directory_files.h"
#include "storage/full_disk.h"
#include "storage/segment/open_files.h"

namespace cordwood::broker::metadata {
namespace {

constexpr DurationMs kHousekeepingInterval{60'000};
constexpr DurationMs kDiskCheckInterval{1'000};

Error closed_error() { return Error{Errc::closed, "the controller has shut down"}; }

}  // namespace

struct Controller::Impl {
  using ImagePtr = std::shared_ptr<const Image>;

  Impl(storage::LogEnvironment environment, storage::LogManager& log_manager, ControllerOptions controller_options)
      : env(environment), logs(log_manager), options(std::move(controller_options)),
        executor(*environment.clock, "controller", options.executor) {}

  storage::LogEnvironment env;
  storage::LogManager& logs;
  ControllerOptions options;
  DirectoryIdentity identity;
  std::atomic<std::int32_t> epoch = 0;  // the raft epoch of new records
  LastStop last_stop = LastStop::unclean;

  // The controller's thread alone, after open().
  std::unique_ptr<MetadataLog> log;
  std::vector<ChangeListener> listeners;
  std::optional<Error> ended;  // shut down, or the metadata log failed
  ImageChain images;           // a change is staged from its append until it is published
  DecisionIndex index;         // of logged()
  std::int32_t own_epoch = 0;  // the raft epoch that this start begins
  bool voters_in_log = false;
  bool transaction_left_open = false;  // by the previous process
  bool start_is_deferred = false;
  bool serving = false;  // from unfence() on
  bool reported_full_disk = false;

  Mutex mu;
  ImagePtr published GUARDED_BY(mu) = std::make_shared<Image>();
  std::deque<Decide> waiting GUARDED_BY(mu);
  bool drain_posted GUARDED_BY(mu) = false;

  // Last: its thread must end before anything above goes away.
  WorkerExecutor executor;

  ImagePtr image() {
    MutexLock lock(mu);
    return published;
  }

  // What the log holds. It differs from the published image until a flush, and while the start is deferred.
  const Image& logged() { return images.preview(); }

  // Publishes the log up to `end`, or else `provisional` if that is not null.
  void publish(Offset end, const ImagePtr& provisional = nullptr) {
    images.advance_to(end);
    const ImagePtr before = image();
    const ImagePtr after = provisional ? provisional : images.image();
    if (after == before) return;
    {
      MutexLock lock(mu);
      published = after;
    }
    if (listeners.empty()) return;
    const std::shared_ptr<const ImageDelta> delta =
        provisional ? std::make_shared<const ImageDelta>(compare_images(*before, *after)) : images.delta_since(before);
    for (const ChangeListener& listener : listeners) listener({*before, after, *delta});
  }

  BrokerIdentity this_broker() {
    BrokerIdentity us;
    us.node_id = options.node_id;
    us.incarnation = Uuid::random(*env.random);
    us.listeners = options.listeners;
    us.controller_listener = options.controller_listener;
    us.rack = options.rack;
    us.log_dirs = online_directories();
    return us;
  }

  std::vector<Uuid> online_directories() const {
    std::vector<Uuid> ids;
    for (const storage::LogDirectory& directory : logs.directories()) {
      if (!directory.offline) ids.push_back(directory.id);
    }
    return ids;
  }

  std::set<Uuid> offline_directories() const {
    std::set<Uuid> ids;
    for (const storage::LogDirectory& directory : logs.directories()) {
      if (directory.offline) ids.insert(directory.id);
    }
    return ids;
  }

  // --- opening ---

  Result<void> open() {
    identity = TRY(identify_directories(env, logs, options));
    LoadedMetadata loaded = TRY(load_metadata(*env.fs, identity.metadata_dir, *env.logger));
    TRY(check_sole_voter(loaded, options.node_id, identity.metadata_directory_id));
    std::vector<MetadataRecord> first_records = TRY(first_log_records(loaded, std::move(identity.adopted), options));
    last_stop = how_it_was_left(loaded.image);

    log = TRY(MetadataLog::open(env, loaded, options.log));
    epoch = std::max(loaded.walk.last_epoch, loaded.image.epoch);
    own_epoch = loaded.epoch + 1;
    voters_in_log = loaded.voters_in_log;
    transaction_left_open = loaded.in_transaction;
    index = DecisionIndex(loaded.image);
    images = ImageChain(std::move(loaded.image));
    if (!loaded.has_records) {
      // A new cluster exists only once its first records are written, so this start cannot be deferred.
      TRY(begin_epoch());
      TRY(write(std::move(first_records), Atomic::no));
    } else if (has_space_beyond_reserve(max_size_of_start(logged()))) {
      TRY(defer_if_full(begin_epoch()));
    } else {
      start_is_deferred = true;
    }
    publish(log->end());
    return {};
  }

  // Clean when every directory says so with the epoch under which this broker was registered.
  LastStop how_it_was_left(const Image& image) const {
    auto broker = image.brokers.find(options.node_id);
    if (broker == image.brokers.end()) return LastStop::unclean;
    bool clean = std::ranges::all_of(logs.directories(), [&](const storage::LogDirectory& directory) {
      return directory.clean_shutdown && directory.clean_shutdown->broker_epoch == broker->second.epoch;
    });
    return clean ? LastStop::clean : LastStop::unclean;
  }

  // Opens the new epoch: LEADER_CHANGE, the voters where the log does not have them as they are, then what is left from
  // before. Not flushed: nobody is told of it before unfence().
  Result<void> begin_epoch() {
    if (epoch == own_epoch) return {};
    const QuorumState state = sole_voter_state(logged(), options.node_id, own_epoch);
    // If the file stays behind, the log's epoch counts, in Kafka too.
    TRY(storage::found_room(write_quorum_state(*env.fs, log->log()->directory(), state)));

    TRY(write_control(epoch_start_records(logged(), options, voters_in_log), own_epoch));
    return abort_open_transaction();
  }

  // Its records were held back by the replay and are gone with it; the log must say so too.
  Result<void> abort_open_transaction() {
    if (!transaction_left_open) return {};
    std::vector<MetadataRecord> abort{{AbortTransactionRecord{"Controller failover"}, 0}};
    const auto written = log->append(std::move(abort), epoch, 0, Atomic::no);
    if (!written) return append_failed(written.error());
    transaction_left_open = false;
    stage({});
    return {};
  }

  // --- committing, on the controller's thread ---

  void fail(const Error& why) {
    if (ended) return;
    ended = Error{Errc::closed, fmt::format("the metadata log failed: {}", why.message())};
    env.logger->error("The metadata log failed, so no further metadata changes are possible: {}", why.message());
    log->close_abruptly();
    if (!identity.is_separate) return logs.mark_offline(identity.metadata_dir, why);
    if (options.on_directory_failure) options.on_directory_failure();
  }

  // A lack of space or descriptors is no failure as long as no batch of the operation has reached the log.
  Error append_failed(const Error& why) {
    if (storage::is_shortage(why) && log->end() == logged().next_offset) return why;
    fail(why);
    return *ended;
  }

  // Call it after each append, with the delta of its records.
  void stage(ImageDelta delta) {
    if (epoch != logged().epoch) delta.epoch = epoch;
    delta.next_offset = log->end();
    index.apply(logged(), delta);
    images.stage(std::move(delta));
  }

  // Appends one operation and advances logged(). Not durable and not published yet.
  Result<void> write(std::vector<MetadataRecord> records, Atomic atomic) {
    if (ended) return *ended;
    if (records.empty()) return {};
    TRY(abort_open_transaction());
    // This comes first, because records that contradict the image must never reach the log.
    ImageDelta delta = TRY(delta_of(logged(), records));
    const auto written = log->append(std::move(records), epoch, logged().metadata_version(), atomic);
    if (!written) return append_failed(written.error());
    stage(std::move(delta));
    return {};
  }

  Result<void> write_control(std::span<const ControlRecord> records, std::int32_t in_epoch) {
    if (const Result<void> written = log->append(records, in_epoch); !written) return append_failed(written.error());
    epoch = in_epoch;
    stage(delta_of(logged(), records));
    return {};
  }

  // kraft.version is stored in control records, together with the voters (KIP-853). Writes those for a FeatureLevelRecord
  // of kraft.version, and turns that record into a NoOpRecord, which Kafka writes too.
  Result<void> write_kraft_upgrade(std::vector<MetadataRecord>& records) {
    for (MetadataRecord& record : records) {
      const auto* feature = std::get_if<FeatureLevelRecord>(&record.body);
      if (feature == nullptr || feature->name != kKRaftVersion) continue;
      TRY(abort_open_transaction());
      TRY(write_control(kraft_upgrade_records(options, identity.metadata_directory_id, feature->feature_level), epoch));
      voters_in_log = true;
      record = {NoOpRecord{}, 0};
    }
    return {};
  }

  bool has_space_beyond_reserve(ByteCount size) {
    return claim_metadata_space(*env.fs, identity.metadata_dir, size + kKeptForDeletions);
  }

  // Appends a submitted change if the disk has space for it, and returns provisional() after it.
  Result<ImagePtr> append(std::vector<MetadataRecord> records) {
    if (ended) return *ended;
    const ByteCount size = max_size_in_log(records);
    const Error full{Errc::no_space, fmt::format("the disk of the metadata log in {} is full", identity.metadata_dir)};
    if (may_free_space(records)) {
      const auto attempt = [&]() -> Result<void> {
        if (!claim_metadata_space(*env.fs, identity.metadata_dir, size)) return full;
        return write(records, Atomic::yes);
      };
      // A directory that Kafka filled has no reserve. The last resort is the block of a file that neither broker needs.
      if (!TRY(storage::found_room(attempt()))) {
        if (!env.fs->remove_file(io::join(log->log()->directory(), kQuorumStateFile))) return full;
        TRY(attempt());
      }
    } else {
      if (!has_space_beyond_reserve(size)) return full;
      TRY(write_kraft_upgrade(records));
      TRY(write(std::move(records), Atomic::yes));
      reported_full_disk = false;
    }
    return provisional();
  }

  void report_rejection(const Error& why) {
    if (ended) return;
    if (why.code != Errc::no_space) return env.logger->error("A metadata change was rejected: {}", why.message());
    if (std::exchange(reported_full_disk, true)) return;
    env.logger->error("Metadata changes fail with KAFKA_STORAGE_ERROR: {}. Delete topics or records, or free some space",
                      why.message());
  }

  Result<void> flush() {
    if (ended) return *ended;
    Result<void> flushed = log->flush();
    if (flushed) return {};
    fail(flushed.error());
    return *ended;
  }

  struct Done {
    std::function<void(const Result<ImagePtr>&)> function;
    std::optional<Offset> end;     // of its records, if it has written any
    ImagePtr provisional;          // after them
    std::optional<Error> refused;  // it alone, for a contradiction or for lack of space
  };

  // Runs everything that waits: decides one after the other, each on the image of the one before, writes all, flushes
  // once, then publishes and reports in order.
  void drain() {
    std::deque<Decide> batch;
    {
      MutexLock lock(mu);
      batch.swap(waiting);
      drain_posted = false;
    }
    ImagePtr basis = image();  // of the next decision; null stands for logged()
    std::vector<Done> results;
    bool wrote = false;
    for (Decide& decide : batch) {
      Decision decision = decide(basis ? *basis : logged());
      Done& result = results.emplace_back(Done{.function = std::move(decision.done)});
      if (decision.records.empty()) continue;
      Result<ImagePtr> next = append(std::move(decision.records));
      if (!next) {
        report_rejection(next.error());
        result.refused = next.error();
        continue;
      }
      result.end = log->end();
      result.provisional = basis = *next;
      wrote = true;
    }
    std::optional<Error> lost = ended;
    if (wrote && !lost) {
      if (Result<void> flushed = flush(); !flushed) lost = flushed.error();
    }
    for (Done& result : results) {
      const std::optional<Error>& error = result.refused ? result.refused : lost;
      if (!error && result.end) publish(*result.end, result.provisional);
      if (result.function) result.function(error ? Result<ImagePtr>(*error) : Result<ImagePtr>(image()));
    }
    if (wrote && !lost && snapshot_is_due()) take_snapshot();
  }

  bool snapshot_is_due() const {
    return !start_is_deferred && is_snapshot_due(*log, options, env.clock->monotonic());
  }

  void take_snapshot() {
    Result<void> written = log->write_snapshot(logged());
    if (!written) {
      // The log is whole without it; the next change tries again.
      env.logger->warn("Cannot write a metadata snapshot: {}", written.error().message());
      return;
    }
    env.logger->info("Wrote a metadata snapshot up to offset {}", image()->next_offset);
    apply_retention();
  }

  void apply_retention() {
    if (Result<void> applied = log->apply_retention(); !applied) fail(applied.error());
  }

  void keep_house() {
    complete_deferred_start();
    if (ended) return;
    images.trim();
    if (snapshot_is_due()) {
      take_snapshot();
    } else {
      apply_retention();
    }
  }

  void keep_house_every_minute() {
    executor.schedule(env.clock->monotonic() + to_ns(kHousekeepingInterval), [this] {
      keep_house();
      keep_house_every_minute();
    });
  }

  void check_disk_every_second() {
    if (ended || (!start_is_deferred && !identity.is_separate)) return;
    executor.schedule(env.clock->monotonic() + to_ns(kDiskCheckInterval), [this] {
      // Appends to a deleted file would still succeed. LogManager makes the same check for the log directories.
      if (const Result<bool> exists = env.fs->exists(identity.metadata_dir); identity.is_separate && exists && !*exists) {
        fail(Error{Errc::not_found, fmt::format("{} no longer exists", identity.metadata_dir)});
      }
      complete_deferred_start();
      check_disk_every_second();
    });
  }

  void submit(Decide decide) {
    bool post = false;
    {
      MutexLock lock(mu);
      waiting.push_back(std::move(decide));
      post = !std::exchange(drain_posted, true);
    }
    if (post) executor.post([this] { drain(); });
  }

  // Runs `operation` on the controller's thread and waits for it.
  template <class Operation>
  auto run(Operation operation) {
    if (options.executor != nullptr) {
      drain();
      return operation();
    }
    std::promise<decltype(operation())> promise;
    auto outcome = promise.get_future();
    executor.post([&] { promise.set_value(operation()); });
    return outcome.get();
  }

  // --- start and stop ---

  // One operation of the broker's own life, not flushed.
  Result<void> step(std::vector<MetadataRecord> records) {
    TRY(write(std::move(records), Atomic::no));
    if (!start_is_deferred) publish(log->end());
    return {};
  }

  // A start can be deferred after any of its operations, just as it can be killed there.
  Result<void> defer_if_full(const Result<void>& written) {
    if (!TRY(storage::found_room(written))) start_is_deferred = true;
    return {};
  }

  DirectoryOf directory_of() {
    return [this](const TopicPartition& partition) -> std::optional<Uuid> {
      if (std::optional<Uuid> lies = logs.directory_of(partition)) return lies;
      // It may have been opened in between.
      return logs.is_loading(partition) ? kUnassignedDirectory : logs.directory_of(partition);
    };
  }

  // The image that is published in place of logged() while a deferred start serves. Otherwise it is null.
  Result<ImagePtr> provisional() {
    if (!start_is_deferred || !serving) return ImagePtr();
    Result<Image> image = provisional_image(logged(), this_broker(), last_stop, directory_of(), offline_directories());
    if (image) return ImagePtr(std::make_shared<Image>(std::move(*image)));
    fail(image.error());
    return *ended;
  }

  Result<void> write_registration() {
    BrokerIdentity us = this_broker();
    BrokerIdentity controller = us;
    controller.incarnation = Uuid::random(*env.random);
    TRY(step(controller_registration(logged(), controller)));
    TRY(step(fence_the_dead(logged(), options.node_id)));
    return step(broker_registration(logged(), us, last_stop));
  }

  Result<void> write_unfencing() {
    std::vector<MetadataRecord> records = unfencing(logged(), options.node_id, directory_of(), offline_directories());
    if (records.empty() && !ended) return Error{Errc::invalid, "this broker has not registered"};
    return write(std::move(records), Atomic::no);
  }

  Result<void> register_broker() {
    if (start_is_deferred) return {};
    return defer_if_full(write_registration());
  }

  Result<void> unfence() {
    if (!start_is_deferred) TRY(defer_if_full(write_unfencing()));
    TRY(flush());
    serving = true;
    const ImagePtr next = TRY(provisional());
    publish(log->end(), next);
    if (start_is_deferred) {
      env.logger->warn("The disk of the metadata log in {} is too full to record this start. Partitions are served under "
                       "their previous leader epochs until there is space. Delete topics or records, or free some space",
                       identity.metadata_dir);
    }
    keep_house_every_minute();
    check_disk_every_second();
    return {};
  }

  // Publishes only the final image, so that clients never see the partitions without a leader.
  void complete_deferred_start() {
    if (ended || !start_is_deferred || !serving || !has_space_beyond_reserve(max_size_of_start(logged()))) return;
    Result<void> written = begin_epoch();
    if (written) written = write_registration();
    if (written) written = write_unfencing();
    if (!written && !storage::is_shortage(written.error())) fail(written.error());
    if (!flush()) return;
    if (written) {
      start_is_deferred = false;
      env.logger->info(
          "The metadata log has free space again. This start has been recorded, and the leader epochs have advanced");
    }
    if (const Result<ImagePtr> next = provisional()) publish(log->end(), *next);
  }

  // Without these records the next start fences the broker itself, as it does after a kill.
  Result<void> write_stop() {
    if (start_is_deferred) return {};
    std::vector<MetadataRecord> records = controlled_shutdown(logged(), options.node_id);
    if (!has_space_beyond_reserve(max_size_in_log(records))) return {};
    TRY(step(std::move(records)));
    return step(final_fencing(logged(), options.node_id));
  }

  Result<std::int64_t> shut_down() {
    if (ended) return *ended;
    TRY(storage::found_room(write_stop()));
    TRY(flush());
    // The stored registration is that of an earlier process. If it stopped uncleanly, the next start must still know.
    const std::int64_t broker_epoch = start_is_deferred && last_stop == LastStop::unclean ? -1 : epoch_of(logged());
    ended = closed_error();
    TRY(log->close_cleanly());
    if (identity.is_separate) {
      // Kafka removes the file too. One that stays does no harm.
      env.fs->remove_file(io::join(identity.metadata_dir, storage::kLockFile)).has_value();
      identity.lock.reset();
    }
    return broker_epoch;
  }

  std::int64_t epoch_of(const Image& of) const {
    auto broker = of.brokers.find(options.node_id);
    return broker == of.brokers.end() ? -1 : broker->second.epoch;
  }
};

Controller::Controller(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Controller::~Controller() {
  impl_->executor.stop();
  if (!impl_->ended) impl_->log->close_abruptly();
}

Result<std::unique_ptr<Controller>> Controller::open(storage::LogEnvironment environment, storage::LogManager& logs,
                                                     ControllerOptions options) {
  auto impl = std::make_unique<Impl>(environment, logs, std::move(options));
  if (const Result<void> opened = impl->open(); !opened) {
    if (opened.error().code != Errc::no_space) return opened.error();
    return Error{Errc::no_space, fmt::format("{}. The metadata log cannot be created on a full disk: free a few megabytes, "
                                             "or set metadata.log.dir to a formatted directory on another disk",
                                             opened.error().message())};
  }
  return std::unique_ptr<Controller>(new Controller(std::move(impl)));
}

std::shared_ptr<const Image> Controller::image() const { return impl_->image(); }
const std::string& Controller::cluster_id() const { return impl_->identity.cluster_id; }
NodeId Controller::node_id() const { return impl_->options.node_id; }
std::int32_t Controller::epoch() const { return impl_->epoch; }
const std::string& Controller::metadata_dir() const { return impl_->identity.metadata_dir; }
std::int64_t Controller::broker_epoch() const { return impl_->epoch_of(*impl_->image()); }
std::shared_ptr<const storage::PartitionLog> Controller::metadata_log() const { return impl_->log->log(); }

std::vector<Uuid> Controller::online_directories() const {
  std::vector<Uuid> open = impl_->online_directories();
  for (const Uuid cordoned : impl_->logs.cordoned_directories()) std::erase(open, cordoned);
  return open.empty() ? impl_->online_directories() : open;
}

void Controller::add_listener(Listener listener) {
  add_change_listener([listener = std::move(listener)](const ImageChange& change) { listener(change.before, change.after); });
}

void Controller::add_change_listener(ChangeListener listener) {
  impl_->run([&] {
    impl_->listeners.push_back(std::move(listener));
    return 0;
  });
}

void Controller::submit(Decide decide) { impl_->submit(std::move(decide)); }

const DecisionIndex& Controller::index() const { return impl_->index; }

void Controller::wait_until_idle() {
  impl_->run([] { return true; });
}

void Controller::run_between_changes(std::function<void(const Image&)> task) {
  submit([task = std::move(task)](const Image& image) {
    task(image);
    return Decision();
  });
}

Result<void> Controller::register_broker() {
  return impl_->run([this] { return impl_->register_broker(); });
}

Result<void> Controller::unfence() {
  return impl_->run([this] { return impl_->unfence(); });
}

void Controller::keep_house() {
  impl_->run([this] {
    impl_->keep_house();
    return 0;
  });
}

Result<std::int64_t> Controller::shut_down() {
  return impl_->run([this] { return impl_->shut_down(); });
}

void Controller::log_moved(TopicPartition partition, Uuid directory) {
  impl_->submit([this, partition = std::move(partition), directory](const Image& image) {
    return Decision{directory_change(image, impl_->options.node_id, partition, directory), {}};
  });
}

void Controller::directory_failed(Uuid directory) {
  impl_->submit([this, directory](const Image& image) {
    return Decision{directory_failure(image, impl_->options.node_id, directory), {}};
  });
}

void Controller::allocate_producer_ids(std::function<void(Result<ProducerIdBlock>)> done) {
  impl_->submit([this, done = std::move(done)](const Image& image) {
    ProducerIdBlock block{image.next_producer_id, kProducerIdBlockSize};
    Decision decision;
    decision.records.push_back(producer_id_block(image, impl_->options.node_id, impl_->epoch_of(image)));
    decision.done = [done, block](const Result<std::shared_ptr<const Image>>& outcome) {
      if (outcome) {
        done(block);
      } else {
        done(outcome.error());
      }
    };
    return decision;
  });
}

}  // namespace cordwood::broker::metadata
