// A ShardLog in memory whose appends, fsyncs and high watermark a test delays and fails. For one thread.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "broker/coordinator/shard_log.h"
#include "record/batch.h"
#include "record/record.h"

namespace cordwood::broker::coordinator {

// One offset stands for one batch.
struct ScriptedLog final : ShardLog {
  std::string name() const override { return "scripted-0"; }
  bool is_empty() const override { return batches.empty() && is_readable; }
  ByteCount max_batch_size() const override { return max_size; }

  Result<Offset> replay(Replayable& target) override {
    if (!is_readable) return Error{Errc::io, "unreadable"};
    for (const ByteVector& bytes : batches) {
      const record::BatchView batch = TRY(record::BatchView::parse(bytes));
      const record::BatchHeader header = batch.header();
      TRY(record::for_each_record(batch, [&](const record::RecordView& record) {
        CHECK(replay_record(target, &header, record).has_value(), "a written record cannot be replayed");
        return record::Walk::go_on;
      }));
    }
    return end();
  }

  AppendOutcome append(MutableBytesView batch, const AppendKind& /*kind*/) override {
    if (is_lost) return {protocol::ErrorCode::NOT_COORDINATOR};
    if (std::ssize(batch) > max_size.value) return {protocol::ErrorCode::UNKNOWN_SERVER_ERROR};
    if (next_error != protocol::ErrorCode::NONE) return {std::exchange(next_error, protocol::ErrorCode::NONE)};
    batches.emplace_back(batch.begin(), batch.end());
    wake_watchers();
    return {protocol::ErrorCode::NONE, flushes_are_due, end()};
  }
  std::optional<AppendOutcome> try_append(MutableBytesView batch, const AppendKind& kind) override {
    if (appends_wait) return std::nullopt;
    return append(batch, kind);
  }
  void when_flushed(std::function<void(protocol::ErrorCode)> done) override { flushes.push_back(std::move(done)); }

  std::optional<Offset> high_watermark() const override {
    if (is_lost) return std::nullopt;
    return replicated_end.value_or(end());
  }
  void watch(std::function<void()> wake) override { watchers.push_back(std::move(wake)); }

  Offset end() const { return {std::ssize(batches)}; }
  void finish_flush(protocol::ErrorCode error = protocol::ErrorCode::NONE) {
    CHECK(!flushes.empty(), "no fsync was requested");
    const auto done = std::move(flushes.front());
    flushes.pop_front();
    done(error);
  }
  void wake_watchers() {
    for (const auto& wake : std::exchange(watchers, {})) wake();
  }

  bool is_readable = true;
  bool is_lost = false;
  bool appends_wait = false;
  bool flushes_are_due = false;
  std::optional<Offset> replicated_end;  // If it is set, the high watermark stays there.
  ByteCount max_size{1'000'000};
  protocol::ErrorCode next_error = protocol::ErrorCode::NONE;

  std::vector<ByteVector> batches;
  std::deque<std::function<void(protocol::ErrorCode)>> flushes;
  std::vector<std::function<void()>> watchers;
};

}  // namespace cordwood::broker::coordinator
