// The entries of a request of any API as a tree, such as its topics and their partitions.
//
// An outline comes from the tables of request_layout.h, so its users need not know the request's type. It points into
// the request, which must outlive it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "protocol/request_scan.h"
#include "protocol/wire.h"

namespace cordwood::protocol {

// The request itself, or an element of an array. Only the first array of each is outlined.
struct RequestEntry {
  EntryKey key;
  BytesView bytes;
  BytesView list;                     // the first array in `bytes`, with its count; empty if there is none
  std::vector<RequestEntry> entries;  // the elements of that array
};

// The keys from the request down to one entry, by depth. The request has depth 0, and its entries have depth 1.
using EntryPath = decltype(RequestScan::first_entries);

// Returns nullopt if `body` is malformed or exceeds `limit`. It shares the scanner of request_scan.cc.
std::optional<RequestEntry> outline_request(std::int16_t api_key, std::int16_t version, BytesView body,
                                            const RequestSize& limit);

// Returns the entries at `depth`, which is at most 3, in the order of the request.
std::vector<EntryPath> entries_at(const RequestEntry& request, std::size_t depth);

// Encodes the body without those entries at `depth` for which `is_removed` is true. An entry that loses all of its own
// is removed too. The result is never longer than the original. Returns nullopt if the request loses all entries.
std::optional<ByteVector> without_entries(const RequestEntry& request, Form form, std::size_t depth,
                                          const std::function<bool(const EntryPath&)>& is_removed);

}  // namespace cordwood::protocol
