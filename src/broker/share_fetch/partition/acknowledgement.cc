#include "broker/share_fetch/partition/acknowledgement.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace cordwood::broker::share_fetch {
namespace {

class AcknowledgementPlanner {
 public:
  AcknowledgementPlanner(const WindowState& window, std::string_view member_id, const WindowLimits& limits)
      : window_(window), member_id_(member_id), limits_(limits) {}

  AcknowledgementPlan plan(std::span<const Acknowledgement> batches) && {
    Offset min_first{-1};  // as in Kafka
    for (const Acknowledgement& batch : batches) {
      plan_.status = is_well_formed(batch, min_first) ? add(batch) : Status{protocol::ErrorCode::INVALID_REQUEST, {}};
      if (!plan_.status.is_ok()) {
        plan_.changes.clear();
        break;
      }
      min_first = batch.last_offset;  // Kafka lets two batches share one offset
    }
    return std::move(plan_);
  }

 private:
  static Status invalid_state(const char* message) { return {protocol::ErrorCode::INVALID_RECORD_STATE, message}; }
  static Status invalid_request(std::string message) {
    return {protocol::ErrorCode::INVALID_REQUEST, std::move(message)};
  }

  static bool is_well_formed(const Acknowledgement& batch, Offset min_first) {
    if (batch.first_offset < min_first || batch.last_offset < batch.first_offset || batch.types.empty()) return false;
    if (batch.types.size() > 1 && batch.last_offset - OffsetDelta{std::ssize(batch.types) - 1} != batch.first_offset)
      return false;
    return std::ranges::all_of(batch.types, [](std::int8_t type) {
      return type >= static_cast<std::int8_t>(AcknowledgeType::gap) &&
             type <= static_cast<std::int8_t>(AcknowledgeType::renew);
    });
  }

  Status add(const Acknowledgement& batch) {
    if (batch.last_offset < window_.start) return {};
    const RangeMap& ranges = window_.ranges;
    auto it = ranges.floor(batch.first_offset);
    if (it == ranges.end() && batch.first_offset < window_.start) it = ranges.floor(window_.start);
    if (it == ranges.end()) return offsets_not_in_flight();

    const Offset last_in_flight = ranges.floor(batch.last_offset)->second.batch_last;
    if (batch.first_offset > last_in_flight) {
      return invalid_request("Batch record not found. The first offset in request is past acquired records.");
    }
    if (batch.last_offset > last_in_flight) {
      return invalid_request("Batch record not found. The last offset in request is past acquired records.");
    }
    for (; it != ranges.end() && it->first <= batch.last_offset; ++it) {
      if (it->second.last < window_.start) continue;
      if (Status status = add(batch, it->second); !status.is_ok()) return status;
    }
    return {};
  }

  Status add(const Acknowledgement& batch, const Range& range) {
    const Offset first = std::max({range.first, batch.first_offset, window_.start});
    const Offset last = std::min(range.last, batch.last_offset);
    const bool is_split =
        range.is_split || (!plan_.split_batches.empty() && plan_.split_batches.back() == range.batch_first);
    if (is_split) {
      if (first > last) return {};
      if (!is_acquired(range, first))
        return invalid_state("The offset cannot be acknowledged. The offset is not acquired.");
      if (*range.delivery.owner != member_id_) return invalid_state("Member is not the owner of offset");
    } else {
      if (!is_acquired(range, range.first)) {
        return invalid_state("The batch cannot be acknowledged. The batch is not in the acquired state.");
      }
      if (*range.delivery.owner != member_id_) return invalid_state("Member is not the owner of batch record");
      if (first != range.first || last != range.last || batch.types.size() > 1)
        plan_.split_batches.push_back(range.first);
    }
    return add_changes(batch, range, first, last);
  }

  // Whether `offset` is still acquired after the changes that are planned so far.
  bool is_acquired(const Range& range, Offset offset) const {
    return range.delivery.is_acquired() && (!last_unlocked_ || *last_unlocked_ < offset);
  }

  // Adds one change for each run of equal types.
  Status add_changes(const Acknowledgement& batch, const Range& range, Offset first, Offset last) {
    const bool has_one_type = batch.types.size() == 1;
    const auto type_at = [&](Offset offset) {
      return AcknowledgeType{
          batch.types[has_one_type ? 0 : static_cast<std::size_t>((offset - batch.first_offset).value)]};
    };
    while (first <= last) {
      const AcknowledgeType type = type_at(first);
      Offset run_last = has_one_type ? last : first;
      while (run_last < last && type_at(next(run_last)) == type) run_last = next(run_last);

      if (type == AcknowledgeType::renew && !limits_.can_renew) {
        return invalid_state("Renewing acquisition locks is not enabled for the group.");
      }
      const bool cuts = first != range.first || run_last != range.last;
      if ((cuts && window_.ranges.size() + ++cuts_ > kMaxWindowRanges) || plan_.changes.size() > 2 * kMaxWindowRanges) {
        return invalid_request(
            fmt::format("The acknowledgements divide the records in flight into more than {} ranges. "
                        "Acknowledge consecutive records with the same type.",
                        kMaxWindowRanges));
      }
      plan_.changes.push_back({first, run_last, type});
      if (type != AcknowledgeType::renew) last_unlocked_ = run_last;
      first = next(run_last);
    }
    return {};
  }

  const WindowState& window_;
  const std::string_view member_id_;
  const WindowLimits& limits_;
  AcknowledgementPlan plan_;
  std::optional<Offset> last_unlocked_;
  std::size_t cuts_ = 0;
};

}  // namespace

AcknowledgementPlan plan_acknowledgement(const WindowState& window, std::string_view member_id,
                                         std::span<const Acknowledgement> batches, const WindowLimits& limits) {
  return AcknowledgementPlanner(window, member_id, limits).plan(batches);
}

Status offsets_not_in_flight() {
  return {protocol::ErrorCode::INVALID_RECORD_STATE,
          "Batch record not found. The request batch offsets are not found in the cache."};
}

}  // namespace cordwood::broker::share_fetch
