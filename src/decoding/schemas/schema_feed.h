// How the records of a registry's topic, usually _schemas, reach the decoder. The caller knows where that topic is.
#pragma once

#include <functional>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"

namespace cordwood::decoding {

class SchemaRecordSink {
 public:
  virtual ~SchemaRecordSink() = default;

  // Takes the next record in offset order. Records that hold no schema are ignored, and so is a repeated record.
  virtual void add(std::optional<BytesView> key, std::optional<BytesView> value) = 0;
  // Forgets all records, because the topic was deleted or replaced.
  virtual void clear() = 0;
};

// Adds the records that earlier calls have not delivered, up to the current end of the topic. It leaves out control
// records. It is called when a schema id is first needed, on the thread that decodes, and never by two threads at once.
//
// It fails with Errc::not_found if there is no such topic. The message of any error becomes part of the reason why a
// record was not decoded. Records that were added before an error are kept.
using SchemaFeed = std::function<Result<void>(SchemaRecordSink& sink)>;

}  // namespace cordwood::decoding
