// Lets a broker start when its disk has no space for the start's metadata records. Decisions only, no I/O.
//
// A start and a stop each write records for every partition, so no reserve of disk space lasts for any number of them.
// If the records do not fit, the controller defers them:
//
//   1. It writes nothing and publishes provisional_image(), in which this broker leads its partitions.
//   2. Changes such as topic deletions are appended to the log as usual. The provisional image is derived again.
//   3. Once there is space, it writes the records and publishes the real image.
//
// The log stays a valid log of a stopped or killed broker throughout, so Kafka can take it over at any time.
// The reasons are in docs/contributing/decisions/0009-full-disk.md.
#pragma once

#include <set>
#include <span>

#include "base/result.h"
#include "broker/metadata/controller/broker_lifecycle.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"

namespace cordwood::broker::metadata {

// Returns `logged` as it would be after registration and unfencing, except that every epoch keeps its stored value.
// Neither a client nor a record batch may see an epoch that is not durable, because a later start could reuse it.
// The other arguments are those of broker_registration() and unfencing().
Result<Image> provisional_image(const Image& logged, const BrokerIdentity& us, LastStop last_stop,
                                const DirectoryOf& directory_of, const std::set<Uuid>& offline);

// Returns an upper estimate of the bytes that a start on `image` appends to the metadata log.
ByteCount max_size_of_start(const Image& image);

// Returns an upper estimate of the bytes that `records` take in the metadata log as one operation.
ByteCount max_size_in_log(std::span<const MetadataRecord> records);

// Whether the operation is a way to free disk space: it only deletes topics or changes settings, such as retention.
bool may_free_space(std::span<const MetadataRecord> records);

}  // namespace cordwood::broker::metadata
