#include "decoding/avro/avro_logical.h"

#include <fmt/format.h>

#include <bit>
#include <string>

#include "base/text/iso_time.h"
#include "decoding/format.h"

namespace cordwood::decoding {
namespace {

// The bytes hold two Avro values: the unscaled number as bytes, and the scale as an int.
void send_big_decimal(BytesView value, ValueSink& sink) {
  ByteReader reader(value);
  const BytesView unscaled = reader.bytes(reader.varlong());
  const std::int32_t scale = reader.varint();
  if (!reader.ok() || reader.remaining() > 0) return sink.bytes(value);
  sink.decimal(unscaled, scale);
}

// The bytes hold months, days and milliseconds as unsigned little-endian numbers.
std::string iso_duration(BytesView value) {
  const auto part = [value](std::size_t at) { return std::byteswap(load_be<std::uint32_t>(value, at)); };
  const std::uint32_t millis = part(8);
  const std::string fraction = millis % 1000 == 0 ? "" : fmt::format(".{:03}", millis % 1000);
  return fmt::format("P{}M{}DT{}{}S", part(0), part(4), millis / 1000, fraction);
}

}  // namespace

void send_avro_integer(const AvroType& type, std::int64_t value, ValueSink& sink) {
  const auto as_time = [&] { return EpochTime::from_ticks(value, type.ticks_per_second); };
  switch (type.logical) {
    case AvroLogical::date:
      return sink.string(iso_date(value));
    case AvroLogical::time_of_day:
      return as_time().day() == 0 ? sink.string(iso_time_of_day(as_time())) : sink.integer(value);
    case AvroLogical::timestamp:
      return sink.string(iso_timestamp(as_time()));
    case AvroLogical::local_timestamp:
      return sink.string(iso_local_timestamp(as_time()));
    default:
      return sink.integer(value);
  }
}

void send_avro_bytes(const AvroType& type, BytesView value, ValueSink& sink) {
  switch (type.logical) {
    case AvroLogical::decimal:
      return sink.decimal(value, type.scale);
    case AvroLogical::big_decimal:
      return send_big_decimal(value, sink);
    case AvroLogical::uuid:
      return sink.string(uuid_text(ByteReader(value).uuid()));
    case AvroLogical::duration:
      return sink.string(iso_duration(value));
    default:
      return sink.bytes(value);
  }
}

}  // namespace cordwood::decoding
