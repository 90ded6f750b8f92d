// Reads Avro's binary encoding with the schema that wrote it.
//
// A union is sent as its value, an enum as its symbol, and a map as an object. Thread safety: safe for all threads.
#pragma once

#include <utility>

#include "decoding/avro/avro_types.h"
#include "decoding/values/value_sink.h"

namespace cordwood::decoding {

class AvroReader final : public PayloadReader {
 public:
  explicit AvroReader(AvroTypes types) : types_(std::move(types)) {}

  const AvroType& root() const { return types_.front(); }
  Result<void> read(BytesView payload, ValueSink& sink) const override;

 private:
  AvroTypes types_;
};

}  // namespace cordwood::decoding
