#include "remote_log/catalog/partition_catalog.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <numeric>
#include <span>
#include <utility>

#include "remote_log/catalog/segment_tree.h"

namespace cordwood::remote_log {
namespace {

using TreeSummary = SegmentTree::Summary;

bool is_allowed_update(SegmentState from, SegmentState to) {
  if (to == SegmentState::copy_started) return false;
  return to == SegmentState::delete_finished ? from == SegmentState::delete_started : from <= to;
}

// Where the i-th epoch of the segment ends.
Offset end_of_epoch(const SegmentEntry& entry, std::size_t i) {
  const std::span<const storage::EpochEntry> epochs = entry.epochs();
  return i + 1 < epochs.size() ? epochs[i + 1].start_offset : next(entry.last_offset());
}

Offset shared_end_of(const LogHistory& history, const SegmentEntry& entry) {
  return history.shared_end(entry.epochs(), entry.base_offset(), entry.last_offset());
}

// Whether the summary alone shows that all its segments are valid.
bool lies_within_one_epoch(const LogHistory& history, const TreeSummary& summary) {
  return summary.min_epoch == summary.max_epoch && history.epoch_of(summary.min_base_offset) == summary.min_epoch &&
         summary.max_last_offset < history.end_of(summary.min_epoch);
}

}  // namespace

ByteCount size_from(const RemoteSegment& segment, Offset offset) {
  if (offset <= segment.base_offset) return segment.size;
  if (offset > segment.last_offset) return {};
  const auto count_from = [&](Offset from) { return static_cast<double>((segment.last_offset - from).value) + 1; };
  return {static_cast<std::int64_t>(static_cast<double>(segment.size.value) * count_from(offset) /
                                    count_from(segment.base_offset))};
}

struct PartitionCatalog::State {
  // Where the finished segments of an epoch have ended. Deletions lower neither offset.
  struct EpochEnds {
    Offset copied;
    Offset deleted;
    Offset first_copied{INT64_MAX};
  };
  struct Match {
    const SegmentEntry* entry = nullptr;
    Offset end_offset;
  };

  void link(SegmentTree::Node& node) {
    (node.entry.state() == SegmentState::copy_finished ? finished : unfinished).insert(node);
    count(node.entry, 1);
  }

  void unlink(const SegmentTree::Node& node) {
    (node.entry.state() == SegmentState::copy_finished ? finished : unfinished).erase(node);
    count(node.entry, -1);
  }

  void count(const SegmentEntry& entry, std::int64_t sign) {
    const ByteCount size{sign * entry.size().value};
    if (entry.state() == SegmentState::copy_started) {
      totals.copying_segments += sign;
    } else if (entry.state() == SegmentState::copy_finished) {
      totals.segments += sign;
      totals.size += size;
    } else {
      totals.deleting_segments += sign;
      totals.deleting_size += size;
    }
  }

  void raise_epoch_ends(const SegmentEntry& entry, Offset EpochEnds::* which) {
    for (std::size_t i = 0; i < entry.epochs().size(); ++i) {
      EpochEnds& ends = epoch_ends[entry.epochs()[i].epoch];
      ends.*which = std::max(ends.*which, end_of_epoch(entry, i));
      ends.first_copied = std::min(ends.first_copied, entry.epochs()[i].start_offset);
    }
  }

  // The end in the newest epoch of `history` that has one, capped at the end of that epoch.
  std::optional<Offset> newest_end(const LogHistory& history, Offset EpochEnds::* which) const {
    for (auto entry = history.epochs().rbegin(); entry != history.epochs().rend(); ++entry) {
      const auto ends = epoch_ends.find(entry->epoch);
      if (ends == epoch_ends.end() || ends->second.*which == Offset{0}) continue;
      return std::min(ends->second.*which, *history.end_of(entry->epoch));
    }
    return std::nullopt;
  }

  // Of the finished segments that contain `offset`, the one for which `end_of` gives the largest end above it. This
  // has the effect of Kafka's rule that a later copy displaces those that it covers.
  template <class EndOf>
  Match furthest_from(Offset offset, const EndOf& end_of) const {
    Match best{nullptr, offset};
    finished.walk([&](const TreeSummary& s) { return s.min_base_offset <= offset && s.max_last_offset >= offset; },
                  [&](const SegmentEntry& entry) {
                    const Offset end = end_of(entry);
                    const bool is_newer = best.entry != nullptr && entry.event_time() > best.entry->event_time();
                    if (end > best.end_offset || (end == best.end_offset && is_newer)) best = {&entry, end};
                    return true;
                  });
    return best;
  }

  Match holder_of(const LogHistory& history, Offset offset) const {
    return furthest_from(offset, [&](const SegmentEntry& entry) { return shared_end_of(history, entry); });
  }

  template <class Matches>
  Match first_from(const LogHistory& history, Offset from, const Matches& matches) const {
    Match first;
    finished.walk(
        [&](const TreeSummary& s) {
          return s.max_last_offset >= from && s.min_base_offset < history.log_end() && matches(s);
        },
        [&](const SegmentEntry& entry) {
          const Offset end = shared_end_of(history, entry);
          if (end > std::max(from, entry.base_offset())) first = {&entry, end};
          return first.entry == nullptr;
        });
    return first;
  }

  std::optional<FoundSegment> expand(const Match& match) const {
    if (match.entry == nullptr) return std::nullopt;
    return FoundSegment{match.entry->expand(partition), match.end_offset};
  }

  template <class Matches>
  void visit_in(const SegmentTree& tree, const Matches& matches, const Visitor& visit) const {
    tree.walk(matches, [&](const SegmentEntry& entry) { return visit(entry.expand(partition)); });
  }

  TopicIdPartition partition;
  // Each is in one of the two trees. Records choose the ids, so a hash table could be made to collide.
  std::map<Uuid, SegmentTree::Node> nodes;
  SegmentTree finished;
  SegmentTree unfinished;
  std::map<LeaderEpoch, EpochEnds> epoch_ends;
  CatalogTotals totals;
};

PartitionCatalog::PartitionCatalog(TopicIdPartition partition) : state_(std::make_unique<State>()) {
  state_->partition = std::move(partition);
}

PartitionCatalog::PartitionCatalog(PartitionCatalog&&) noexcept = default;
PartitionCatalog& PartitionCatalog::operator=(PartitionCatalog&&) noexcept = default;
PartitionCatalog::~PartitionCatalog() = default;

bool PartitionCatalog::add(const RemoteSegment& segment) {
  if (segment.state != SegmentState::copy_started) return false;
  if (const auto known = state_->nodes.find(segment.id); known != state_->nodes.end()) {
    if (known->second.entry.state() != SegmentState::copy_started) return false;
    state_->unlink(known->second);
    state_->nodes.erase(known);
  }
  state_->link(state_->nodes.try_emplace(segment.id, segment).first->second);
  return true;
}

bool PartitionCatalog::update(const SegmentUpdate& update) {
  const auto known = state_->nodes.find(update.id);
  if (known == state_->nodes.end()) return false;
  SegmentTree::Node& node = known->second;
  if (!is_allowed_update(node.entry.state(), update.state)) return false;
  if (update.state == SegmentState::copy_finished) {
    state_->raise_epoch_ends(node.entry, &State::EpochEnds::copied);
  } else if (node.entry.state() == SegmentState::copy_finished) {
    state_->raise_epoch_ends(node.entry, &State::EpochEnds::deleted);
  }
  state_->unlink(node);
  if (update.state == SegmentState::delete_finished) {
    state_->nodes.erase(known);
  } else {
    node.entry.apply(update);
    state_->link(node);
  }
  return true;
}

const TopicIdPartition& PartitionCatalog::partition() const {
  return state_->partition;
}

CatalogTotals PartitionCatalog::totals() const {
  return state_->totals;
}

bool PartitionCatalog::empty() const {
  return state_->nodes.empty();
}

std::optional<RemoteSegment> PartitionCatalog::segment(Uuid id) const {
  const auto known = state_->nodes.find(id);
  if (known == state_->nodes.end()) return std::nullopt;
  return known->second.entry.expand(state_->partition);
}

std::vector<RemoteSegment> PartitionCatalog::segments() const {
  std::vector<RemoteSegment> all;
  all.reserve(state_->nodes.size());
  const Visitor collect = [&all](const RemoteSegment& segment) {
    all.push_back(segment);
    return true;
  };
  visit_finished(Offset{0}, collect);
  visit_unfinished(collect);
  std::ranges::inplace_merge(all, all.begin() + state_->totals.segments, {}, &RemoteSegment::base_offset);
  return all;
}

void PartitionCatalog::visit_finished(Offset from, const Visitor& visit) const {
  state_->visit_in(state_->finished, [from](const TreeSummary& s) { return s.max_last_offset >= from; }, visit);
}

void PartitionCatalog::visit_finished_before(LeaderEpoch epoch, const Visitor& visit) const {
  state_->visit_in(state_->finished, [epoch](const TreeSummary& s) { return s.min_epoch < epoch; }, visit);
}

void PartitionCatalog::visit_invalid(const LogHistory& history, const Visitor& visit) const {
  state_->visit_in(
      state_->finished, [&](const TreeSummary& s) { return !lies_within_one_epoch(history, s); },
      [&](const RemoteSegment& segment) { return history.is_valid(segment) || visit(segment); });
}

void PartitionCatalog::visit_unfinished(const Visitor& visit) const {
  state_->visit_in(state_->unfinished, [](const TreeSummary&) { return true; }, visit);
}

std::optional<RemoteSegment> PartitionCatalog::find(LeaderEpoch epoch, Offset offset) const {
  const State::Match match = state_->furthest_from(offset, [&](const SegmentEntry& entry) {
    for (std::size_t i = 0; i < entry.epochs().size(); ++i) {
      if (entry.epochs()[i].epoch == epoch && entry.epochs()[i].start_offset <= offset) return end_of_epoch(entry, i);
    }
    return offset;
  });
  if (match.entry == nullptr) return std::nullopt;
  return match.entry->expand(state_->partition);
}

std::optional<FoundSegment> PartitionCatalog::find(const LogHistory& history, Offset offset) const {
  return state_->expand(state_->holder_of(history, offset));
}

std::optional<FoundSegment> PartitionCatalog::find_next(const LogHistory& history, Offset from) const {
  return state_->expand(state_->first_from(history, from, [](const TreeSummary&) { return true; }));
}

std::optional<FoundSegment> PartitionCatalog::find_next_with_txn_index(const LogHistory& history, Offset from) const {
  return state_->expand(state_->first_from(history, from, [](const TreeSummary& s) { return s.may_have_txn_index; }));
}

std::optional<FoundSegment> PartitionCatalog::find_by_time(const LogHistory& history, TimestampMs timestamp,
                                                           Offset from) const {
  return state_->expand(
      state_->first_from(history, from, [timestamp](const TreeSummary& s) { return s.max_timestamp >= timestamp; }));
}

// Bisects the timestamps, because the segment with the largest one may be before `from` or in another history.
std::optional<FoundSegment> PartitionCatalog::find_max_timestamp(const LogHistory& history, Offset from) const {
  std::optional<FoundSegment> best = find_next(history, from);
  if (!best) return std::nullopt;
  TimestampMs ceiling = state_->finished.summary()->max_timestamp;
  for (TimestampMs probe = ceiling; best->segment.max_timestamp < ceiling;) {
    if (std::optional<FoundSegment> found = find_by_time(history, probe, from)) {
      best = std::move(found);
    } else {
      ceiling = probe - DurationMs{1};
    }
    probe = {std::midpoint(ceiling.value, best->segment.max_timestamp.value)};  // rounds towards the ceiling
  }
  return best;
}

std::optional<Offset> PartitionCatalog::first_missing(const LogHistory& history, Offset from, Offset end) const {
  Offset reached = from;
  // A subtree of valid segments without a gap is passed in one step.
  const auto needs_visit = [&](const TreeSummary& s) {
    if (reached >= end) return false;
    if (s.is_contiguous && s.min_base_offset <= reached && s.max_last_offset >= reached &&
        lies_within_one_epoch(history, s)) {
      reached = next(s.max_last_offset);
    }
    return s.max_last_offset >= reached;
  };
  state_->finished.walk(needs_visit, [&](const SegmentEntry& entry) {
    if (reached >= end || entry.base_offset() > reached) return false;
    reached = std::max(reached, shared_end_of(history, entry));
    return true;
  });
  if (reached >= end) return std::nullopt;
  return reached;
}

std::optional<Offset> PartitionCatalog::highest_offset(const LogHistory& history, Offset local_start,
                                                       std::optional<Offset> known) const {
  // Switching tiering off deletes the copies of local segments too.
  const bool may_have_gaps = state_->newest_end(history, &State::EpochEnds::deleted) > local_start;
  const Offset from = known && !may_have_gaps ? std::max(local_start, next(*known)) : local_start;
  Offset end = first_missing(history, from, history.log_end()).value_or(history.log_end());
  if (end <= local_start) {
    end = std::min(local_start, state_->newest_end(history, &State::EpochEnds::copied).value_or(Offset{0}));
  }
  if (end <= Offset{0}) return std::nullopt;
  return end - OffsetDelta{1};
}

Offset PartitionCatalog::retained_start(const LogHistory& history, Offset log_start, Offset local_start) const {
  const std::optional<Offset> deleted = state_->newest_end(history, &State::EpochEnds::deleted);
  if (!deleted || *deleted <= log_start) return log_start;
  const std::optional<FoundSegment> first = find_next(history, log_start);
  return std::max(log_start, std::min({*deleted, local_start, first ? first->segment.base_offset : local_start}));
}

ByteCount PartitionCatalog::valid_size(const LogHistory& history, Offset end) const {
  ByteCount size = state_->totals.size;
  Offset reached{0};
  // A subtree whose segments all count in full is passed in one step.
  const auto needs_visit = [&](const TreeSummary& s) {
    if (s.may_overlap || s.min_base_offset < reached || s.max_last_offset >= end) return true;
    if (!lies_within_one_epoch(history, s)) return true;
    reached = next(s.max_last_offset);
    return false;
  };
  state_->visit_in(state_->finished, needs_visit, [&](const RemoteSegment& segment) {
    size -= segment.size;
    if (segment.base_offset >= end || !history.is_valid(segment)) return true;
    size += size_from(segment, reached);
    reached = std::max(reached, next(segment.last_offset));
    return true;
  });
  return size;
}

std::vector<storage::EpochEntry> PartitionCatalog::copied_epochs() const {
  std::vector<storage::EpochEntry> entries;
  Offset lowest{INT64_MAX};
  for (auto each = state_->epoch_ends.rbegin(); each != state_->epoch_ends.rend(); ++each) {
    lowest = std::min(lowest, each->second.first_copied);
    entries.push_back({each->first, lowest});
  }
  std::ranges::reverse(entries);
  return entries;
}

std::optional<LeaderEpoch> PartitionCatalog::newest_epoch() const {
  if (state_->epoch_ends.empty()) return std::nullopt;
  return state_->epoch_ends.rbegin()->first;
}

std::optional<storage::EpochEntry> PartitionCatalog::newest_entry_at(Offset offset, LeaderEpoch limit) const {
  std::optional<storage::EpochEntry> newest;
  visit_finished(offset, [&](const RemoteSegment& segment) {
    if (segment.base_offset > offset) return false;
    const auto later = std::ranges::upper_bound(segment.epochs, offset, {}, &storage::EpochEntry::start_offset);
    if (later == segment.epochs.begin()) return true;
    const storage::EpochEntry& entry = *(later - 1);
    if (entry.epoch <= limit && (!newest || entry.epoch > newest->epoch)) newest = entry;
    return true;
  });
  return newest;
}

}  // namespace cordwood::remote_log
