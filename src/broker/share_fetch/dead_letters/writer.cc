#include "broker/share_fetch/dead_letters/writer.h"

#include <deque>
#include <utility>

#include "base/io_pool.h"
#include "base/metrics/registry.h"
#include "broker/configs/topic_configs.h"
#include "broker/share_fetch/dead_letters/batch.h"
#include "broker/share_fetch/dead_letters/producer.h"
#include "broker/share_fetch/dead_letters/topic.h"
#include "broker/share_fetch/dependencies.h"
#include "broker/tiering/reads/kept_reads.h"
#include "broker/tiering/reads/remote_reads.h"

namespace cordwood::broker::share_fetch {
namespace {

constexpr int kMaxDeadLetterAttempts = 5;
constexpr DurationMs kFirstDeadLetterBackoff{1'000};  // it doubles with each attempt
constexpr DurationMs kDeadLetterErrorLogInterval{1'000};
constexpr ByteCount kRemoteOriginalsBytes{256 * KiB};

std::string describe_dead_letter_error(const Status& status) {
  const std::string_view name = protocol::name_of(status.error);
  return status.message ? fmt::format("{} ({})", name, *status.message) : std::string(name);
}

std::int64_t count_dead_letters(const std::deque<DeadLetters>& letters) {
  std::int64_t count = 0;
  for (const DeadLetters& range : letters) count += (next(range.last_offset) - range.first_offset).value;
  return count;
}

}  // namespace

// The letters of one share partition. Exactly one step is running or awaited for as long as the queue is in queues_.
struct DeadLetterWriter::Queue : std::enable_shared_from_this<Queue> {
  struct Work {
    std::shared_ptr<Partition> source;
    std::deque<DeadLetters> letters;
    std::vector<std::function<void()>> callbacks;
  };

  share_state::Key key;
  Work waiting;  // guarded by the writer's lock
  // The rest belongs to the steps.
  Work current;
  std::int64_t batch_count = 0;  // of the records in the batch being sent
  int failed_attempts = 0;
  bool has_created_topic = false;
  std::optional<FileRange> remote_originals;  // for the next batch
  int failed_reads = 0;
};

DeadLetterWriter::DeadLetterWriter(const Dependencies& deps)
    : deps_(deps),
      producer_(std::make_unique<DeadLetterProducer>(deps)),
      written_records_(deps.env.metrics.add_counter({"kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total",
                                                     "Records written to dead-letter topics.",
                                                     {}})),
      produce_requests_(
          deps.env.metrics.add_counter({"kafka_server_sharegroupmetrics_deadletterqueuetotalproducerequests_total",
                                        "Attempts to write a batch to a dead-letter topic.",
                                        {}})),
      failed_produce_requests_(
          deps.env.metrics.add_counter({"kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total",
                                        "Writes to dead-letter topics that were given up.",
                                        {}})) {}

DeadLetterWriter::~DeadLetterWriter() = default;

void DeadLetterWriter::write(const std::string& group_id, const std::shared_ptr<Partition>& source,
                             std::vector<DeadLetters> letters, std::function<void()> done) {
  const share_state::Key key{group_id, source->topic_id(), source->name().partition};
  std::shared_ptr<Queue> started;
  {
    const MutexLock lock(mu_);
    if (is_stopped_) return;
    std::shared_ptr<Queue>& queue = queues_[key];
    if (!queue) {
      started = queue = std::make_shared<Queue>();
      queue->key = key;
    }
    queue->waiting.source = source;
    queue->waiting.letters.insert(queue->waiting.letters.end(), letters.begin(), letters.end());
    queue->waiting.callbacks.push_back(std::move(done));
  }
  if (started) resume(*started, &DeadLetterWriter::send_batch)({});
}

void DeadLetterWriter::stop() {
  std::map<share_state::Key, std::shared_ptr<Queue>> abandoned;
  {
    const MutexLock lock(mu_);
    is_stopped_ = true;
    abandoned.swap(queues_);
  }
  abandoned.clear();
  producer_->stop();
}

std::function<void(const Status&)> DeadLetterWriter::resume(Queue& queue, Step step) {
  return [weak_self = weak_from_this(), weak_queue = queue.weak_from_this(), step](const Status& status) {
    const auto self = weak_self.lock();
    const auto lane = weak_queue.lock();
    if (!self || !lane) return;
    self->deps_.env.io_pool.post(lane.get(), [self, weak_queue, step, status] {
      if (const auto live = weak_queue.lock()) ((*self).*step)(*live, status);
    });
  };
}

// Reports the current letters as done and takes the waiting ones. Returns false, and drops the queue, if there are
// none.
bool DeadLetterWriter::take_letters(Queue& queue) {
  for (const auto& done : std::exchange(queue.current, {}).callbacks) done();
  const MutexLock lock(mu_);
  if (is_stopped_) return false;
  std::swap(queue.current, queue.waiting);
  if (!queue.current.callbacks.empty()) return true;
  queues_.erase(queue.key);
  return false;
}

void DeadLetterWriter::send_batch(Queue& queue, const Status& /*unused*/) {
  while (queue.current.letters.empty()) {
    if (!take_letters(queue)) return;
  }
  const std::deque<DeadLetters>& letters = queue.current.letters;
  const std::optional<FileRange> remote_originals = std::exchange(queue.remote_originals, std::nullopt);
  const auto target =
      find_dead_letter_target(deps_.env.config, *deps_.env.image(), queue.key.group, queue.key.partition);
  if (!target) return give_up(queue, count_dead_letters(letters), target.error().what);
  if (!target->topic_id) {
    if (std::exchange(queue.has_created_topic, false)) return retry(queue, "the new topic has not reached this broker");
    return request_dead_letter_topic(deps_.role, target->name.topic,
                                     resume(queue, &DeadLetterWriter::on_topic_created));
  }

  const Partition& source = *queue.current.source;
  DeadLetterBatch batch = build_dead_letter_batch(
      letters,
      {.group_id = queue.key.group,
       .source = source.name(),
       .originals = target->copies_records ? source.log().get() : nullptr,
       .max_message_bytes =
           configs::make_log_config(deps_.env.config, *deps_.env.image(), target->name.topic).max_message_bytes,
       .now = deps_.env.clock.now(),
       .remote_originals = remote_originals ? &*remote_originals : nullptr});
  if (batch.count == 0) return read_remote_originals(queue);
  queue.batch_count = batch.count;
  produce_requests_.add(0);
  producer_->produce(*target, std::move(batch.bytes), resume(queue, &DeadLetterWriter::on_batch_sent));
}

void DeadLetterWriter::read_remote_originals(Queue& queue) {
  const auto next_step = resume(queue, &DeadLetterWriter::on_originals_read);
  auto done = [weak_queue = queue.weak_from_this(), next_step](tiering::RemoteRecords records) {
    if (const auto live = weak_queue.lock()) live->remote_originals = std::move(records.result.range);
    next_step({records.error, {}});
  };
  const storage::ReadOptions options{.from = queue.current.letters.front().first_offset,
                                     .max_bytes = kRemoteOriginalsBytes};
  if (deps_.remote_reads == nullptr || !deps_.remote_reads->read_once(queue.current.source, options, done)) done({});
}

// After the last attempt, the letters are written without their originals.
void DeadLetterWriter::on_originals_read(Queue& queue, const Status& status) {
  const bool is_deleted = status.error == protocol::ErrorCode::OFFSET_OUT_OF_RANGE;
  if (queue.remote_originals->size.value > 0 || is_deleted || ++queue.failed_reads >= kMaxDeadLetterAttempts) {
    if (is_deleted) queue.remote_originals.reset();
    queue.failed_reads = 0;
    return send_batch(queue);
  }
  queue.remote_originals.reset();
  send_batch_after_backoff(queue, queue.failed_reads);
}

void DeadLetterWriter::on_topic_created(Queue& queue, const Status& status) {
  if (status.is_ok() || status.error == protocol::ErrorCode::TOPIC_ALREADY_EXISTS) {
    queue.has_created_topic = true;
    return send_batch(queue);
  }
  const std::string reason = "the topic cannot be created: " + describe_dead_letter_error(status);
  if (protocol::is_retriable(status.error)) return retry(queue, reason);
  give_up(queue, count_dead_letters(queue.current.letters), reason);
}

void DeadLetterWriter::on_batch_sent(Queue& queue, const Status& status) {
  if (protocol::is_retriable(status.error)) return retry(queue, describe_dead_letter_error(status));
  if (!status.is_ok()) return give_up(queue, queue.batch_count, describe_dead_letter_error(status));
  written_records_.add(0, static_cast<std::uint64_t>(queue.batch_count));
  drop_dead_letters(queue.current.letters, queue.batch_count);
  queue.failed_attempts = 0;
  send_batch(queue);
}

void DeadLetterWriter::retry(Queue& queue, const std::string& reason) {
  if (++queue.failed_attempts >= kMaxDeadLetterAttempts) {
    return give_up(queue, count_dead_letters(queue.current.letters), reason);
  }
  send_batch_after_backoff(queue, queue.failed_attempts);
}

void DeadLetterWriter::send_batch_after_backoff(Queue& queue, int failures) {
  const DurationMs backoff{kFirstDeadLetterBackoff.value << (failures - 1)};
  deps_.env.timers.schedule(deps_.env.clock.monotonic() + to_ns(backoff),
                            [next_step = resume(queue, &DeadLetterWriter::send_batch)] { next_step({}); });
}

// Skips the first `count` letters.
void DeadLetterWriter::give_up(Queue& queue, std::int64_t count, const std::string& reason) {
  failed_produce_requests_.add(0);
  // A wrong setting fails every rejection, so the log gets one line per interval.
  const MonotonicNs now = deps_.env.clock.monotonic();
  std::optional<std::int64_t> earlier_losses;
  {
    const MutexLock lock(mu_);
    if (last_error_log_ && now - *last_error_log_ < to_ns(kDeadLetterErrorLogInterval)) {
      unlogged_losses_ += count;
    } else {
      last_error_log_ = now;
      earlier_losses = std::exchange(unlogged_losses_, 0);
    }
  }
  if (earlier_losses) {
    deps_.env.logger.error(
        "Share group {} archives {} records of {} from offset {} without writing them to its dead-letter topic: {}.{}",
        queue.key.group, count, queue.current.source->name().to_string(), queue.current.letters.front().first_offset,
        reason,
        *earlier_losses > 0 ? fmt::format(" {} more dead letters were lost since the last report.", *earlier_losses)
                            : "");
  }
  drop_dead_letters(queue.current.letters, count);
  queue.failed_attempts = 0;
  resume(queue, &DeadLetterWriter::send_batch)({});
}

}  // namespace cordwood::broker::share_fetch
