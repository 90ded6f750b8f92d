// Decides which records of the metadata log the inspector must not show.
//
// Kafka stores dynamic passwords, SCRAM keys and delegation tokens unencrypted in __cluster_metadata and relies on file
// permissions to protect them. The inspector can be reached without those permissions, so it withholds such records.
// The check fails closed: a record that cannot be proven harmless is withheld too.
// Thread safety: pure functions.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"
#include "inspector/sources/partition_at.h"
#include "record/record.h"

namespace cordwood::inspector {

// Whether the partition is the metadata log, or a copy or a cut-off part of it.
bool is_metadata_log(const PartitionAt& at);

// The kind of batch that a record of the metadata log is in.
enum class MetadataBatchKind : std::uint8_t {
  data,
  control,
  unverified,  // wrong checksum, incomplete or an old message format: any of its bytes may belong to a secret
};
MetadataBatchKind classify_metadata_batch(BytesView entry);

// What may be shown in place of a withheld record.
struct Withheld {
  std::size_t value_size = 0;
  std::optional<std::string> summary;  // JSON with the record type and, for a setting, its name
};

// Returns nothing if the record may be shown as it is.
std::optional<Withheld> withhold_metadata_record(MetadataBatchKind batch, const record::RecordView& record);

}  // namespace cordwood::inspector
