// Measures a request before it is decoded.
//
// A decoded entry can be a hundred times larger than its wire form, so the length of a frame says little about the
// cost of a request. The scan allocates nothing and stops as soon as it passes a limit.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/uuid.h"

namespace cordwood::protocol {

struct RequestSize {
  // Array elements at every depth, plus tagged fields.
  std::int64_t entries = 0;
  // Bytes of all `string` and `bytes` fields; record batches do not count. A string counts again for each array element
  // that follows inside its struct, because handlers copy a topic name for each partition, and so on.
  std::int64_t text_bytes = 0;

  bool exceeds(const RequestSize& limit) const { return entries > limit.entries || text_bytes > limit.text_bytes; }
  bool operator==(const RequestSize&) const = default;
};

// The fields that identify an entry: its first string, its first UUID and its first integer of at most 32 bits.
struct EntryKey {
  std::optional<std::string_view> name;  // points into the request
  std::optional<Uuid> id;
  std::optional<std::int32_t> number;
};

struct RequestScan {
  RequestSize size;             // of the part that was scanned
  bool is_well_formed = false;  // the scan reached the end of the request
  // Index 0 is the request itself, index 1 its first array element, index 2 the first element inside that, and so on.
  std::array<EntryKey, 4> first_entries;
};

// Scans the body of a request, which follows the header. A malformed request ends the scan no earlier than it ends
// decoding, so `size` also bounds the cost of a decode that fails.
RequestScan scan_request(std::int16_t api_key, std::int16_t version, BytesView body, const RequestSize& limit);

}  // namespace cordwood::protocol
