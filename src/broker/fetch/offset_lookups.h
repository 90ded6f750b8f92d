// Looks up the offsets of one ListOffsets request, and sends its response.
//
// Lookups that read only memory are done at once. Searches run on the I/O pool, and the last of them responds. A search
// that meets a very large compressed batch is repeated on the request worker, so that only one such batch at a time is
// in memory. A search of a tiered log then continues in the remote tier, until the request's timeout (KIP-1075).
// Thread safety: one thread calls the methods, and none after respond(). Create it with std::make_shared.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/exchange.h"
#include "broker/fetch/dependencies.h"
#include "protocol/messages/list_offsets.h"

namespace cordwood::broker {

// Whether a lookup of this timestamp reads the log, and may decompress a batch.
bool needs_log_search(std::int64_t timestamp);

class OffsetLookups : public std::enable_shared_from_this<OffsetLookups> {
 public:
  using Query = protocol::ListOffsetsRequest::Partition;
  using Entry = protocol::ListOffsetsResponse::Partition;

  OffsetLookups(const FetchDependencies& deps, Exchange exchange, const protocol::ListOffsetsRequest& request)
      : deps_(deps),
        exchange_(std::move(exchange)),
        replica_id_(request.replica_id),
        isolation_level_(request.isolation_level),
        timeout_{request.timeout_ms} {}

  const Exchange& exchange() const { return exchange_; }
  protocol::ListOffsetsResponse& response() { return response_; }

  // Returns the error code for `into`, an entry of response() that must keep its address. If the lookup needs a search,
  // it returns NONE, and the search fills in the entry later.
  protocol::ErrorCode look_up(const TopicPartition& name, const Query& asked, Entry& into);
  // Runs the searches, and then sends response().
  void respond();

 private:
  struct Search {
    std::shared_ptr<Partition> partition;
    Query asked;
    Entry& into;
    bool needs_worker = false;
    bool needs_remote = false;
    std::optional<storage::FoundRecord> local;  // the result that the remote tier may replace
  };
  class DelayedRemoteSearches;
  using Found = Result<std::optional<storage::FoundRecord>>;

  void search_on_pool(Search& search) const;
  void search_on_worker(Search& search) const;
  void end_local_search(Search& search, const Found& record) const;
  protocol::ErrorCode conclude(const Search& search, protocol::ErrorCode error,
                               const std::optional<storage::FoundRecord>& record) const;
  protocol::ErrorCode fill_if_visible(const Partition& partition, const std::optional<storage::FoundRecord>& record,
                                      Entry& into) const;
  protocol::ErrorCode look_up_tier_boundary(const Partition& partition, std::int64_t timestamp, Entry& into) const;
  void finish();
  void search_remotely_and_respond();

  bool sees_log_end() const;
  protocol::ErrorCode check_role(const Partition& partition, const Query& asked) const;
  protocol::ErrorCode check_high_watermark(const Partition& partition) const;
  Offset visible_end(const Partition& partition) const;

  const FetchDependencies& deps_;
  Exchange exchange_;
  const std::int32_t replica_id_;
  const std::int8_t isolation_level_;
  const DurationMs timeout_;  // not positive if the request has none
  protocol::ListOffsetsResponse response_;
  std::vector<Search> searches_;
};

}  // namespace cordwood::broker
