#include "decoding/avro/avro_reader.h"

#include <fmt/format.h>

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "decoding/avro/avro_logical.h"
#include "decoding/limits.h"

namespace cordwood::decoding {
namespace {

// One walk over a payload. It runs for every record of a search, so its steps return a bool instead of a Result: false
// means that error() says what is wrong. Each step exists in two modes, which check the bytes in the same way.
class AvroWalk {
 public:
  AvroWalk(BytesView payload, ValueSink& sink)
      : at_(payload.data()), end_(at_ + payload.size()), values_left_(max_values(payload.size())), sink_(sink) {}

  Result<void> run(const AvroType& root) {
    if (!value<Visit::read>(root)) return error();
    if (at_ != end_) return Error{Errc::corrupt, fmt::format("bytes are left after the value: {}", remaining())};
    return {};
  }

 private:
  template <Visit kMode>
  bool value(const AvroType& type) {
    constexpr bool kSends = kMode == Visit::read;
    std::int64_t number = 0;
    BytesView bytes;
    switch (type.kind) {
      case AvroKind::null:
        if (kSends) sink_.null();
        return true;
      case AvroKind::boolean:
        if (!take(1, bytes)) return false;
        if (bytes[0] > std::byte{1}) return fail("a boolean is neither 0 nor 1");
        if (kSends) sink_.boolean(bytes[0] == std::byte{1});
        return true;
      case AvroKind::int32:
      case AvroKind::int64:
        if (!read_long(number)) return false;
        if (type.kind == AvroKind::int32 && number != static_cast<std::int32_t>(number)) {
          return fail("an int has more than 32 bits");
        }
        if (kSends) send_avro_integer(type, number, sink_);
        return true;
      case AvroKind::float32:
        if (!take(sizeof(float), bytes)) return false;
        if (kSends) sink_.float32(std::bit_cast<float>(std::byteswap(load_be<std::uint32_t>(bytes, 0))));
        return true;
      case AvroKind::float64:
        if (!take(sizeof(double), bytes)) return false;
        if (kSends) sink_.float64(std::bit_cast<double>(std::byteswap(load_be<std::uint64_t>(bytes, 0))));
        return true;
      case AvroKind::string:
        if (!take_sized(bytes)) return false;
        if (kSends) sink_.string(as_text(bytes));
        return true;
      case AvroKind::bytes:
      case AvroKind::fixed:
        if (!(type.kind == AvroKind::fixed ? take(type.size, bytes) : take_sized(bytes))) return false;
        if (kSends) send_avro_bytes(type, bytes, sink_);
        return true;
      case AvroKind::enumeration:
        if (!read_index(type.symbols.size(), "the enum has no symbol with this index", number)) return false;
        if (kSends) sink_.string(type.symbols[static_cast<std::size_t>(number)]);
        return true;
      case AvroKind::choice:
        if (!read_index(type.branches.size(), "the union has no branch with this index", number)) return false;
        return value<kMode>(*type.branches[static_cast<std::size_t>(number)]);
      default:
        return container<kMode>(type);
    }
  }

  template <Visit kMode>
  bool container(const AvroType& type) {
    if (++depth_ > kMaxDepth) {
      return fail(fmt::format("values are nested deeper than the limit of {} levels", kMaxDepth), Errc::limit);
    }
    const bool is_array = type.kind == AvroKind::array;
    if (kMode == Visit::read) is_array ? sink_.begin_array() : sink_.begin_object();
    if (!(type.kind == AvroKind::record ? fields<kMode>(type) : blocks<kMode>(type))) return false;
    if (kMode == Visit::read) is_array ? sink_.end_array() : sink_.end_object();
    --depth_;
    return true;
  }

  template <Visit kMode>
  bool fields(const AvroType& record) {
    if (!count_values(record.fields.size())) return false;
    for (const AvroType::Field& field : record.fields) {
      if (!child(kMode == Visit::read ? sink_.member(field.name) : Visit::skip, *field.type)) return fail_in(field);
    }
    return true;
  }

  // The items of an array or a map come in blocks. A negative count is followed by the block's size in bytes. That size
  // is not used to skip the block, because its items must be checked.
  template <Visit kMode>
  bool blocks(const AvroType& type) {
    const bool is_map = type.kind == AvroKind::map;
    for (std::int64_t header = 0; read_long(header);) {
      if (header == 0) return true;
      if (std::int64_t size = 0; header < 0 && !read_long(size)) return false;
      std::uint64_t count = header < 0 ? -static_cast<std::uint64_t>(header) : static_cast<std::uint64_t>(header);
      if (!count_values(count)) return false;
      for (; count > 0; --count) {
        BytesView key;
        if (is_map && !take_sized(key)) return false;
        Visit visit = Visit::skip;
        if (kMode == Visit::read) visit = is_map ? sink_.member(as_text(key)) : sink_.element();
        if (!child(visit, *type.item)) return false;
      }
    }
    return false;
  }

  bool child(Visit visit, const AvroType& type) {
    return visit == Visit::read ? value<Visit::read>(type) : value<Visit::skip>(type);
  }

  bool count_values(std::uint64_t count) {
    if (count > values_left_) return fail_for_count(count);
    values_left_ -= count;
    return true;
  }

  std::size_t remaining() const { return static_cast<std::size_t>(end_ - at_); }

  // ByteReader's varlong() is not inline, and accepts bits beyond the 64th.
  bool read_long(std::int64_t& number) {
    std::uint64_t bits = 0;
    for (unsigned shift = 0; at_ != end_; shift += 7) {
      const auto byte = std::to_integer<std::uint64_t>(*at_++);
      if (shift == 63 && byte > 1) return fail("a number has more than 64 bits");
      bits |= (byte & 0x7F) << shift;
      if (byte < 0x80) {
        number = zigzag_decode(bits);
        return true;
      }
    }
    return fail(kEndsEarly);
  }

  bool read_index(std::size_t count, std::string_view problem, std::int64_t& index) {
    return read_long(index) && (static_cast<std::uint64_t>(index) < count || fail(problem));
  }

  bool take(std::uint64_t size, BytesView& bytes) {
    if (size > remaining()) return fail(kEndsEarly);
    bytes = {at_, size};
    at_ += size;
    return true;
  }

  bool take_sized(BytesView& bytes) {
    std::int64_t size = 0;
    if (!read_long(size)) return false;
    return size < 0 ? fail("a length is negative") : take(static_cast<std::uint64_t>(size), bytes);
  }

  [[gnu::cold, gnu::noinline]] bool fail(std::string_view problem, Errc code = Errc::corrupt) {
    problem_ = problem;
    code_ = code;
    return false;
  }

  [[gnu::cold, gnu::noinline]] bool fail_for_count(std::uint64_t count) {
    return fail(fmt::format("{} more values exceed the limit for a payload of this size", count), Errc::limit);
  }

  // Adds a field to the error's path, from the inside out.
  [[gnu::cold, gnu::noinline]] bool fail_in(const AvroType::Field& field) {
    constexpr std::size_t kMaxPathBytes = 120;
    if (path_.starts_with("...")) return false;
    if (!path_.empty()) path_.insert(0, 1, '.');
    path_.insert(0, path_.size() + field.name.size() > kMaxPathBytes ? std::string_view("...") : field.name);
    return false;
  }

  Error error() const { return {code_, path_.empty() ? problem_ : fmt::format("field {}: {}", path_, problem_)}; }

  static constexpr std::string_view kEndsEarly = "the payload ends too early";

  const std::byte* at_;
  const std::byte* end_;
  std::uint64_t values_left_;
  std::size_t depth_ = 0;
  ValueSink& sink_;
  Errc code_ = Errc::corrupt;
  std::string problem_;
  std::string path_;
};

}  // namespace

Result<void> AvroReader::read(BytesView payload, ValueSink& sink) const {
  return AvroWalk(payload, sink).run(root());
}

}  // namespace cordwood::decoding
