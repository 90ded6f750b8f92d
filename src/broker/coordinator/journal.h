// What a state machine's apply() knows about the batch of a record, and where it says how to take the change back.
//
// A record is applied before it is in the log, so that the next decision sees it. The journal keeps the undo steps
// until the append has succeeded. During a replay it keeps nothing.
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/types.h"

namespace cordwood::broker::coordinator {

// The producer of a transactional batch.
struct BatchProducer {
  std::int64_t id = -1;
  std::int16_t epoch = -1;
};

class Journal {
 public:
  enum class Mode { live, replay };

  explicit Journal(Mode mode, std::optional<BatchProducer> producer = std::nullopt, Offset replayed_offset = Offset{0})
      : mode_(mode), producer_(producer), replayed_offset_(replayed_offset) {}

  bool is_replay() const { return mode_ == Mode::replay; }
  // The offset of the record. It is known only in a replay.
  Offset replayed_offset() const { return replayed_offset_; }
  // Absent unless the batch is transactional.
  const std::optional<BatchProducer>& producer() const { return producer_; }

  // `step()` runs if the batch does not reach the log. Steps run newest first, and those of later batches with a common
  // key run before them, so a step finds its key as apply() left it.
  template <class Step>
  void on_undo(Step&& step) {
    if (!is_replay()) undo_steps_.emplace_back(std::forward<Step>(step));
  }
  // `step()` runs once the high watermark has passed the batch. Steps run in log order. Only a state machine that
  // serves reads from committed state needs this.
  template <class Step>
  void on_commit(Step&& step) {
    if (!is_replay()) commit_steps_.emplace_back(std::forward<Step>(step));
  }
  // Declares that the batch changes the state of `key`. Operation::write() does this for the key of each record.
  void touch(std::string_view key) {
    if (!is_replay() && (keys_.empty() || keys_.back() != key)) keys_.emplace_back(key);
  }

 private:
  friend class WriteQueue;

  Mode mode_;
  std::optional<BatchProducer> producer_;
  Offset replayed_offset_;
  std::vector<std::string> keys_;  // may repeat a key
  std::vector<std::function<void()>> undo_steps_;
  std::vector<std::function<void()>> commit_steps_;
};

}  // namespace cordwood::broker::coordinator
