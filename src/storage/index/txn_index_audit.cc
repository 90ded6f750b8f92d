#include "storage/index/txn_index_audit.h"

#include <fmt/format.h>

#include <algorithm>

#include "record/control_record.h"
#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// Limits the memory for gaps and for past producers. Forgetting them only makes the audit believe the index.
constexpr std::size_t kMaxAuditHistory = 1'000'000;

FilePosition txn_slot_position(std::size_t slot) {
  return {static_cast<std::int64_t>(slot) * TxnIndex::kEntrySize};
}

TxnIndexContent survey_txn_index(BytesView bytes) {
  constexpr auto kEntrySize = static_cast<std::size_t>(TxnIndex::kEntrySize);
  TxnIndexContent content;
  std::size_t slot = 0;
  const auto report = [&](std::string why) {
    if (!content.fault) content.fault = {txn_slot_position(slot), std::move(why)};
  };
  for (; (slot + 1) * kEntrySize <= bytes.size(); ++slot) {
    ByteReader in(bytes.subspan(slot * kEntrySize, kEntrySize));
    const std::int16_t version = in.i16();
    AbortedEntry entry;
    entry.producer_id = in.i64();
    entry.first_offset = Offset{in.i64()};
    entry.last_offset = Offset{in.i64()};
    entry.last_stable_offset = Offset{in.i64()};
    if (version != 0) {
      report(fmt::format("unsupported version {}", version));
    } else if (entry.producer_id < 0 || entry.first_offset < Offset{0} || entry.first_offset > entry.last_offset ||
               entry.last_offset == Offset{INT64_MAX}) {
      report(fmt::format("a transaction of producer {} cannot have offsets {} to {}", entry.producer_id,
                         entry.first_offset, entry.last_offset));
    } else {
      if (!content.entries.empty() && entry.last_offset <= content.entries.back().last_offset) {
        report(fmt::format("the marker at offset {} is not after the previous one at {}", entry.last_offset,
                           content.entries.back().last_offset));
      }
      content.entries.push_back(entry);
    }
  }
  if (bytes.size() % kEntrySize != 0)
    report(fmt::format("the last {} bytes are not a complete entry", bytes.size() % kEntrySize));
  return content;
}

}  // namespace

Result<TxnIndexContent> read_txn_index(io::FileSystem& fs, const io::Path& path) {
  const Result<ByteVector> bytes = io::read_file(fs, path, ByteCount{2 * GiB});
  if (bytes) return survey_txn_index(*bytes);
  if (bytes.error().code == Errc::not_found) return TxnIndexContent();
  return bytes.error();
}

Result<std::optional<std::vector<ProducerEntry>>> read_sound_snapshot(io::FileSystem& fs, const io::Path& directory,
                                                                      Offset offset) {
  Result<std::vector<ProducerEntry>> entries =
      read_producer_snapshot(fs, io::join(directory, segment_file_name(offset, kSnapshotSuffix)));
  if (entries) return std::optional(std::move(*entries));
  if (entries.error().code == Errc::io) return entries.error();
  return std::optional<std::vector<ProducerEntry>>();
}

std::size_t TxnIndexAudit::Pending::newest() const {
  if (ended_before) return stretches.size();
  std::size_t index = stretches.size() - 1;
  while (index > 0 && !stretches[index].follows_lost_marker) --index;
  return index;
}

TxnIndexAudit::TxnIndexAudit(Offset first_base, Offset log_start, Offset from)
    : first_base_(first_base),
      log_start_(std::max(log_start, first_base)),
      from_(from),
      next_offset_(from),
      gaps_known_from_(from),
      last_gap_end_(from) {}

// --- segments ---

void TxnIndexAudit::begin_segment(Offset base, std::optional<Offset> end, TxnIndexContent content) {
  segment_ = {.base = base, .end = end};
  next_offset_ = base;
  segment_.verdict.fault = std::move(content.fault);
  for (std::size_t slot = 0; slot < content.entries.size(); ++slot) {
    const AbortedEntry& entry = content.entries[slot];
    if (entry.last_offset >= base && (!end || entry.last_offset < *end)) {
      segment_.found.emplace_back(entry, slot);
    } else if (!segment_.verdict.fault) {
      segment_.verdict.fault = {txn_slot_position(slot),
                                fmt::format("the marker at offset {} is not in this segment", entry.last_offset)};
    }
  }
  std::ranges::stable_sort(segment_.found, {}, [](const auto& found) { return found.first.last_offset; });
}

TxnIndexVerdict TxnIndexAudit::end_segment() {
  if (segment_.end) skip_to(*segment_.end);
  refute_up_to(Offset{INT64_MAX});
  if (segment_.is_corrupt) {
    keep_found_entries();
  } else if (!segment_.verdict.fault) {
    segment_.verdict.fault = std::move(segment_.refuted);
  }
  return std::move(segment_.verdict);
}

// No checksum covers the base offset of a batch, so in a corrupt segment any offset may be wrong. The whole segment
// counts as a gap.
void TxnIndexAudit::keep_found_entries() {
  std::map<Offset, AbortedEntry> entries;
  for (const auto& found : segment_.found) entries.emplace(found.first.last_offset, found.first);
  for (const AbortedEntry& entry : segment_.verdict.entries) entries.emplace(entry.last_offset, entry);
  segment_.verdict.entries.clear();
  for (const auto& by_marker : entries) segment_.verdict.entries.push_back(by_marker.second);
  while (!gaps_.empty() && gaps_.back().first >= segment_.base) gaps_.pop_back();
  gaps_.push_back({segment_.base, next_offset_});
  last_gap_end_ = next_offset_;
  certainly_open_.clear();
}

// --- gaps ---

bool TxnIndexAudit::is_missing(Offset offset) const {
  if (offset < gaps_known_from_) return true;
  const auto after = std::ranges::upper_bound(gaps_, offset, {}, &Gap::first);
  return after != gaps_.begin() && offset < std::prev(after)->end;
}

void TxnIndexAudit::skip_to(Offset offset) {
  if (offset <= next_offset_) return;
  if (gaps_.size() >= kMaxAuditHistory) {
    gaps_known_from_ = gaps_.front().end;
    gaps_.pop_front();
  }
  gaps_.push_back({next_offset_, offset});
  next_offset_ = last_gap_end_ = offset;
  certainly_open_.clear();
  for (; segment_.judged < segment_.found.size(); ++segment_.judged) {
    const auto& [entry, slot] = segment_.found[segment_.judged];
    if (entry.last_offset >= offset) break;
    LostMarker lost{.producer_id = entry.producer_id,
                    .first_possible = entry.last_offset,
                    .end_possible = next(entry.last_offset),
                    .is_indexed_abort = true,
                    .has_transaction = false};
    if (const auto pending = pending_.find(entry.producer_id); pending != pending_.end()) {
      lost.producer_epoch = pending->second.stretches.back().producer_epoch;
      lost.has_transaction = pending->second.stretches.back().last >= entry.first_offset;
      lost.has_readable_records = std::ranges::any_of(pending->second.stretches, [&](const Stretch& stretch) {
        return stretch.has_readable_records && stretch.last >= entry.first_offset;
      });
    }
    if (!accept(entry, slot)) continue;
    lost_markers_.push_back(lost);
    if (last_markers_.size() < kMaxAuditHistory) last_markers_[entry.producer_id] = entry.last_offset;
  }
}

// --- batches ---

void TxnIndexAudit::see(const record::BatchHeader& header, BytesView bytes) {
  const Offset last = header.last_offset();
  if (header.base_offset < next_offset_ || last < header.base_offset ||
      last >= segment_.end.value_or(Offset{INT64_MAX})) {
    see_corruption();
    return;
  }
  // An empty batch without a producer only stands for records that are gone.
  if (header.record_count == 0 && !header.has_producer_id()) {
    skip_to(next(last));
    return;
  }
  skip_to(header.base_offset);
  next_offset_ = next(last);
  if (header.has_producer_id() && header.is_control()) {
    const Result<std::optional<record::MarkerBatch>> marker = record::read_marker(record::BatchView(bytes));
    const record::ControlType type = marker && *marker ? (*marker)->type : record::ControlType::unknown;
    Outcome outcome = Outcome::unknown;
    if (type == record::ControlType::abort) outcome = Outcome::abort;
    if (type == record::ControlType::commit) outcome = Outcome::commit;
    refute_up_to(last);
    see_marker(header.producer_id, last, outcome);
  } else if (header.has_producer_id() && header.is_transactional()) {
    see_data(header);
  }
  refute_up_to(next_offset_);
}

void TxnIndexAudit::see_data(const record::BatchHeader& header) {
  const auto [at, is_new] = pending_.try_emplace(header.producer_id);
  Pending& pending = at->second;
  if (is_new && idle_in_snapshot_) {
    // A snapshot that was rebuilt after retention also lacks producers whose transaction is open.
    pending.begins_in_log = idle_in_snapshot_->contains(header.producer_id) || header.base_sequence == 0;
  }
  if (is_new || has_gap_after(pending.stretches.back())) {
    const bool previous_ended =
        !is_new && (pending.ended_before || header.producer_epoch > pending.stretches.back().producer_epoch);
    pending.stretches.push_back({.first = header.base_offset, .follows_lost_marker = previous_ended});
    pending.ended_before.reset();
  }
  Stretch& stretch = pending.stretches.back();
  stretch.last = header.last_offset();
  stretch.producer_epoch = header.producer_epoch;
  if (!stretch.first_batch) stretch.first_batch = header.base_offset;
  if (stretch.last < log_start_) return;
  if (!stretch.first_readable) stretch.first_readable = header.base_offset;
  if (header.record_count > 0) stretch.has_readable_records = true;
  if (certainly_open_.contains({pending.certainly_open_from, header.producer_id})) return;
  pending.certainly_open_from = header.base_offset;
  certainly_open_.emplace(header.base_offset, header.producer_id);
}

// The outcome is unknown if compaction has emptied the marker.
void TxnIndexAudit::see_marker(std::int64_t producer_id, Offset marker, Outcome outcome) {
  bool has_entry = false;
  for (; segment_.judged < segment_.found.size(); ++segment_.judged) {
    const auto& [entry, slot] = segment_.found[segment_.judged];
    if (entry.last_offset != marker) break;
    if (!has_entry && entry.producer_id == producer_id && outcome != Outcome::commit) {
      has_entry = accept(entry, slot);
    } else {
      refute(entry, slot);
    }
  }
  if (const auto pending = pending_.find(producer_id); pending != pending_.end()) {
    if (outcome == Outcome::abort) add_omitted(producer_id, pending->second, marker);
    close(producer_id, pending->second.newest(), std::nullopt);
  }
  // Recovery does not end a transaction at an emptied marker, so the entries it writes may reach over one.
  if (outcome != Outcome::unknown && last_markers_.size() < kMaxAuditHistory) last_markers_[producer_id] = marker;
}

// --- snapshots ---

void TxnIndexAudit::see_snapshot(Offset offset, std::span<const ProducerEntry> producers) {
  if (!uses_snapshot_at(offset) || offset < next_offset_) return;
  skip_to(offset);
  idle_in_snapshot_.emplace();
  std::unordered_set<std::int64_t> open;
  for (const ProducerEntry& producer : producers) {
    if (producer.current_txn_first_offset) {
      open.insert(producer.producer_id);
      see_open_in_snapshot(offset, producer);
    } else {
      idle_in_snapshot_->insert(producer.producer_id);
    }
  }
  for (auto& [producer_id, pending] : pending_) {
    if (!open.contains(producer_id) && !pending.ended_before && has_gap_after(pending.stretches.back())) {
      pending.ended_before = offset;
    }
  }
}

void TxnIndexAudit::see_open_in_snapshot(Offset offset, const ProducerEntry& producer) {
  const Offset first = *producer.current_txn_first_offset;
  const auto last_marker = last_markers_.find(producer.producer_id);
  if (first >= offset || (last_marker != last_markers_.end() && last_marker->second >= first)) return;
  const auto known = pending_.find(producer.producer_id);
  if (known == pending_.end() || known->second.stretches.back().last < first) {
    if (!is_missing(first)) return;
    Pending& pending = pending_[producer.producer_id];
    const bool is_new = pending.stretches.empty();
    pending.stretches.push_back({.first = first,
                                 .last = Offset{offset.value - 1},
                                 .producer_epoch = producer.epoch,
                                 .follows_lost_marker = !is_new});
    pending.ended_before.reset();
    if (is_new && is_unseen(first)) {
      pending.has_unseen_batches = true;
      pending.certainly_open_from = std::max(first, log_start_);
      certainly_open_.emplace(pending.certainly_open_from, producer.producer_id);
    } else if (is_new && offset == first_base_) {
      // Only a tiered log uses this snapshot. An ABORT marker must hide the remote records, even if none is local.
      Stretch& remote = pending.stretches.back();
      remote.first_batch = first;
      remote.first_readable = std::max(first, log_start_);
      remote.has_readable_records = true;
      pending.certainly_open_from = std::max(first, log_start_);
      certainly_open_.emplace(pending.certainly_open_from, producer.producer_id);
    }
    return;
  }
  std::vector<Stretch>& stretches = known->second.stretches;
  const auto stretch = std::ranges::lower_bound(stretches, first, {}, &Stretch::last);
  if (first != stretch->first && (first > stretch->first || !is_missing(first))) return;
  stretch->first = first;
  if (stretch != stretches.begin()) stretch->follows_lost_marker = true;
  stretches.back().open_until = offset;
}

// --- entries ---

// `stretch` is the first stretch that the entry covers, if there is one.
bool TxnIndexAudit::can_begin(const AbortedEntry& entry, const Pending* pending, const Stretch* stretch) {
  const Offset first = entry.first_offset;
  const auto last_marker = last_markers_.find(entry.producer_id);
  if (last_marker != last_markers_.end() && last_marker->second >= std::max(first, log_start_)) return false;
  if (stretch != nullptr && first == stretch->first) return true;
  if (is_unseen(first) || (pending != nullptr && pending->has_unseen_batches && stretch == pending->stretches.data())) {
    segment_.verdict.needs_earlier_batches = true;
    return false;
  }
  if (first < first_base_) return pending == nullptr || !pending->begins_in_log;
  if (is_missing(first)) return true;
  // An entry that begins at its own marker hides nothing.
  if (stretch == nullptr) return pending == nullptr && first == entry.last_offset;
  if (first == stretch->first_batch) return true;
  return stretch->first < log_start_ && first <= stretch->first_readable.value_or(stretch->last);
}

// Adds a found entry to the verdict and ends its transaction, unless the batches contradict it.
bool TxnIndexAudit::accept(AbortedEntry entry, std::size_t slot) {
  const auto at = pending_.find(entry.producer_id);
  const Pending* pending = at == pending_.end() ? nullptr : &at->second;
  std::size_t covered = 0;
  const Stretch* stretch = nullptr;
  if (pending != nullptr) {
    const auto found = std::ranges::lower_bound(pending->stretches, entry.first_offset, {}, &Stretch::last);
    covered = static_cast<std::size_t>(found - pending->stretches.begin());
    if (found != pending->stretches.end()) stretch = &*found;
  }
  std::vector<AbortedEntry>& right = segment_.verdict.entries;
  if ((!right.empty() && right.back().last_offset == entry.last_offset) || !can_begin(entry, pending, stretch)) {
    refute(entry, slot);
    return false;
  }
  // A reader stops at the first entry whose stable offset is beyond its range. A low one only makes it read on.
  if (const Offset highest = highest_stable_offset(entry.producer_id, entry.last_offset);
      entry.last_stable_offset > highest) {
    if (is_unseen(highest)) segment_.verdict.needs_earlier_batches = true;
    if (!segment_.refuted) {
      segment_.refuted = {txn_slot_position(slot),
                          fmt::format("the entry for the marker at offset {} has the wrong last stable offset {}",
                                      entry.last_offset, entry.last_stable_offset)};
    }
    entry.last_stable_offset = replayed_stable_offset(entry.producer_id, entry.last_offset);
  }
  right.push_back(entry);
  if (pending != nullptr) close(entry.producer_id, covered, entry.first_offset);
  return true;
}

// An ABORT marker needs an entry only as long as a reader can see a batch of its transaction.
void TxnIndexAudit::add_omitted(std::int64_t producer_id, const Pending& pending, Offset marker) {
  const auto stretches = std::span(pending.stretches).subspan(pending.newest());
  const bool is_partly_unseen = pending.has_unseen_batches && pending.newest() == 0;
  if (is_partly_unseen) segment_.verdict.needs_earlier_batches = true;
  const auto is_readable = [](const Stretch& stretch) { return stretch.first_readable.has_value(); };
  if (!is_partly_unseen && std::ranges::none_of(stretches, is_readable)) return;
  const auto has_batch = [](const Stretch& stretch) { return stretch.first_batch.has_value(); };
  const Offset first =
      is_partly_unseen ? stretches.front().first : *std::ranges::find_if(stretches, has_batch)->first_batch;
  const bool replaces_entry = segment_.judged > 0 && segment_.found[segment_.judged - 1].first.last_offset == marker;
  if (!replaces_entry && !segment_.verdict.fault) {
    segment_.verdict.fault = {
        txn_slot_position(segment_.judged),
        fmt::format("the file has no entry for the aborted transaction of producer {}, offsets {} to {}", producer_id,
                    first, marker)};
  }
  segment_.verdict.entries.push_back({producer_id, first, marker, replayed_stable_offset(producer_id, marker)});
}

void TxnIndexAudit::refute(const AbortedEntry& entry, std::size_t slot) {
  if (segment_.refuted) return;
  segment_.refuted = {txn_slot_position(slot),
                      fmt::format("producer {} has no aborted transaction with offsets {} to {}", entry.producer_id,
                                  entry.first_offset, entry.last_offset)};
}

void TxnIndexAudit::refute_up_to(Offset end) {
  for (; segment_.judged < segment_.found.size(); ++segment_.judged) {
    const auto& [entry, slot] = segment_.found[segment_.judged];
    if (entry.last_offset >= end) break;
    refute(entry, slot);
  }
}

Offset TxnIndexAudit::highest_stable_offset(std::int64_t producer_id, Offset marker) const {
  for (const auto& [first, other] : certainly_open_) {
    if (other != producer_id) return std::min(first, next(marker));
  }
  return next(marker);
}

Offset TxnIndexAudit::replayed_stable_offset(std::int64_t producer_id, Offset marker) const {
  Offset stable = highest_stable_offset(producer_id, marker);
  for (const auto& [other, pending] : pending_) {
    if (other == producer_id || pending.ended_before) continue;
    stable = std::min(stable, pending.stretches[pending.newest()].first);
  }
  return stable;
}

// --- transactions that ended without a marker ---

// Appends a lost marker for each transaction that ended before the stretch `newest`. That stretch, which may be one
// past the last, begins a transaction at `first_offset` if an index entry says so.
void TxnIndexAudit::add_lost_markers(std::int64_t producer_id, const Pending& pending, std::size_t newest,
                                     std::optional<Offset> first_offset, std::vector<LostMarker>& lost) {
  bool has_readable_records = false;
  for (std::size_t i = 1; i <= newest; ++i) {
    const Stretch& before = pending.stretches[i - 1];
    has_readable_records = has_readable_records || before.has_readable_records;
    std::optional<Offset> end = pending.ended_before;
    if (i < pending.stretches.size()) {
      end = pending.stretches[i].follows_lost_marker ? std::optional(pending.stretches[i].first) : std::nullopt;
    }
    if (i == newest && first_offset) end = first_offset;
    if (!end) continue;
    lost.push_back({.producer_id = producer_id,
                    .producer_epoch = before.producer_epoch,
                    .first_possible = std::max(next(before.last), before.open_until),
                    .end_possible = *end,
                    .has_readable_records = std::exchange(has_readable_records, false)});
  }
}

void TxnIndexAudit::close(std::int64_t producer_id, std::size_t stretch, std::optional<Offset> first_offset) {
  const auto pending = pending_.find(producer_id);
  add_lost_markers(producer_id, pending->second, stretch, first_offset, lost_markers_);
  certainly_open_.erase({pending->second.certainly_open_from, producer_id});
  pending_.erase(pending);
}

std::vector<LostMarker> TxnIndexAudit::lost_markers() const {
  std::vector<LostMarker> lost = lost_markers_;
  for (const auto& [producer_id, pending] : pending_) {
    add_lost_markers(producer_id, pending, pending.newest(), std::nullopt, lost);
  }
  return lost;
}

// --- open transactions ---

std::optional<Offset> TxnIndexAudit::first_open_offset() const {
  std::optional<Offset> first;
  for (const auto& by_producer : pending_) {
    const Offset start = by_producer.second.stretches.front().first;
    if (!first || start < *first) first = start;
  }
  return first;
}

std::set<Offset> TxnIndexAudit::open_transaction_starts() const {
  std::set<Offset> starts;
  for (const auto& by_producer : pending_) {
    const Pending& pending = by_producer.second;
    for (const Stretch& stretch : std::span(pending.stretches).subspan(pending.newest())) {
      starts.insert(stretch.first);
      if (!stretch.first_batch) continue;
      starts.insert(*stretch.first_batch);
      break;
    }
  }
  return starts;
}

}  // namespace cordwood::storage
