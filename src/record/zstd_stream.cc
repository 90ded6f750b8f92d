// zstd frames as Kafka's streaming writer makes them: no content size, no checksum. Frames that follow one another are
// read as one.
#define ZSTD_STATIC_LINKING_ONLY  // for custom allocators and frame headers
#include <zstd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <list>
#include <memory>
#include <utility>

#include "record/codec_output.h"
#include "record/codecs.h"
#include "record/little_endian.h"
#include "record/stream/stream_codecs.h"

namespace cordwood::record {
namespace {

struct ContextDeleter {
  void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
  void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
};

void must(std::size_t answer, const char* step) {
  CHECK(ZSTD_isError(answer) == 0, "zstd {}: {}", step, ZSTD_getErrorName(answer));
}

// The library rejects a frame that declares more, apart from one byte.
constexpr std::size_t kMaxZstdWindow = 128 * MiB;
// The window of the default level. A thread keeps a context with such a window.
constexpr std::size_t kUsualZstdWindow = 2 * MiB;

Error zstd_error(std::size_t code) {
  return Error{Errc::corrupt, fmt::format("zstd: {}", ZSTD_getErrorName(code))};
}

// Returns an upper bound on the decompressed size of a frame's blocks, which may be corrupt or incomplete. It stops
// counting at `enough`.
std::size_t bound_zstd_blocks(BytesView blocks, std::size_t enough) {
  constexpr std::size_t kBlockHeaderSize = 3;
  constexpr std::size_t kRepeatedByte = 1;
  constexpr std::size_t kCompressed = 2;
  std::size_t bound = 0;
  for (std::size_t at = 0; at + kBlockHeaderSize <= blocks.size() && bound < enough;) {
    std::size_t header = 0;
    for (std::size_t i = 0; i < kBlockHeaderSize; ++i) header |= std::to_integer<std::size_t>(blocks[at + i]) << (8 * i);
    const std::size_t type = (header >> 1) & 3;
    const std::size_t size = header >> 3;
    bound += type == kCompressed ? ZSTD_BLOCKSIZE_MAX : size;
    if ((header & 1) != 0) break;
    at += kBlockHeaderSize + (type == kRepeatedByte ? 1 : size);
  }
  return bound;
}

// The smallest window of at least `size` bytes: a power of two from 1 KiB in five bits, and its further eighths in three.
std::byte zstd_window_descriptor(std::size_t size) {
  const std::size_t base = std::bit_floor(size);
  const std::size_t eighths = ((size - base) * 8 + base - 1) / base;  // 8 carries into the power
  return static_cast<std::byte>(static_cast<std::size_t>(std::countr_zero(base) - ZSTD_WINDOWLOG_MIN) * 8 + eighths);
}

class ZstdReader {
 public:
  // `memory` is null unless the context allocates from it.
  ZstdReader(ZSTD_DCtx* context, BytesView compressed, WorkMemory* memory)
      : context_(context), input_(compressed), from_{compressed.data(), compressed.size(), 0}, memory_(memory) {
    must(ZSTD_DCtx_reset(context, ZSTD_reset_session_only), "reset");
  }

  // Returns true at the end of the data.
  template <class Output>
  Result<bool> step(Output& output) {
    if (input_.empty()) return true;  // no frame is no data, as Kafka's reader has it
    if (is_at_frame_start_ && !TRY(start_frame(output.left()))) return output.limit_error();
    MutableBytesView room = output.some_room(input_.size());
    ZSTD_outBuffer to{room.data(), room.size(), 0};
    const std::size_t wanted = ZSTD_decompressStream(context_, &to, &from_);
    if (ZSTD_isError(wanted) != 0) return zstd_error(wanted);
    is_at_frame_start_ = wanted == 0;
    output.advance(to.pos);
    if (output.exceeded()) return output.limit_error();
    if (from_.pos < from_.size) return false;
    if (wanted == 0) return true;
    if (to.pos == to.size) return false;  // The context may hold more output.
    return Error{Errc::corrupt, "zstd: the data ends inside a frame"};
  }

 private:
  // The library allocates the whole window that a frame declares, however little data follows, and a producer with a high
  // level declares up to 128 MiB. This keeps the window within what can be used. Returns false if the frame has more than
  // `max_bytes`.
  Result<bool> start_frame(std::size_t max_bytes) {
    const BytesView frame = input_.subspan(from_.pos);
    if (is_legacy_frame(frame)) return admit_legacy_frame(max_bytes);
    ZSTD_frameHeader header{};
    if (ZSTD_getFrameHeader(&header, frame.data(), frame.size()) != 0 || header.frameType != ZSTD_frame ||
        header.windowSize <= kUsualZstdWindow || header.windowSize > kMaxZstdWindow + 1)
      return true;
    // The library limits the window to the content size by itself.
    if (header.frameContentSize != ZSTD_CONTENTSIZE_UNKNOWN)
      return header.frameContentSize <= std::max(max_bytes, kUsualZstdWindow);

    // A window that holds the frame's whole output decodes it exactly as any larger one does.
    const std::size_t bound = std::min(bound_zstd_blocks(frame.subspan(header.headerSize), header.windowSize), max_bytes);
    const std::byte descriptor = zstd_window_descriptor(std::max<std::size_t>(bound, ZSTD_BLOCKSIZE_MAX));
    std::array<std::byte, 6> start{};  // magic, flags and window descriptor
    std::copy_n(frame.begin(), start.size(), start.begin());
    start.back() = std::min(start.back(), descriptor);
    ZSTD_inBuffer from{start.data(), start.size(), 0};
    ZSTD_outBuffer no_output{start.data(), 0, 0};
    if (const std::size_t code = ZSTD_decompressStream(context_, &no_output, &from); ZSTD_isError(code) != 0)
      return zstd_error(code);
    from_.pos += start.size();
    return true;
  }

  static bool is_legacy_frame(BytesView frame) {
    constexpr std::uint32_t kFirstLegacyMagic = 0xfd2fb525;  // zstd 0.5
    return frame.size() >= 4 && load_le32(frame, 0) >= kFirstLegacyMagic && load_le32(frame, 0) < ZSTD_MAGICNUMBER;
  }

  // The decoders for frames from before zstd 1.0 allocate their windows with malloc(), so the worst case counts.
  Result<bool> admit_legacy_frame(std::size_t max_bytes) {
    if (memory_ == nullptr) return max_bytes >= kMaxZstdWindow;
    if (!std::exchange(has_legacy_window_, true) && !memory_->charge(kMaxZstdWindow)) return *memory_->shortage();
    return true;
  }

  ZSTD_DCtx* context_;
  BytesView input_;
  ZSTD_inBuffer from_;
  WorkMemory* memory_;
  bool is_at_frame_start_ = true;
  bool has_legacy_window_ = false;
};

// A context whose allocations are WorkBuffers. `context` is null if the memory is short.
template <class Context>
struct CountedZstdContext {
  CountedZstdContext(WorkMemory& work_memory, Context* (*create)(ZSTD_customMem)) : memory(work_memory) {
    const auto allocate = [](void* self, std::size_t size) -> void* {
      auto& owner = *static_cast<CountedZstdContext*>(self);
      WorkBuffer& buffer = owner.buffers.emplace_back(owner.memory);
      return buffer.grow_to(size) ? buffer.data() : nullptr;
    };
    const auto release = [](void* self, void* address) {
      static_cast<CountedZstdContext*>(self)->buffers.remove_if(
          [address](const WorkBuffer& buffer) { return buffer.data() == address; });
    };
    context.reset(create({allocate, release, this}));
  }

  WorkMemory& memory;
  std::list<WorkBuffer> buffers;
  std::unique_ptr<Context, ContextDeleter> context;
};

void start_zstd_frame(ZSTD_CCtx* context, int level) {
  must(ZSTD_CCtx_reset(context, ZSTD_reset_session_and_parameters), "reset");
  must(ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, level), "level");
  must(ZSTD_CCtx_setParameter(context, ZSTD_c_contentSizeFlag, 0), "content size flag");
}

}  // namespace

void compress_zstd(BytesView plain, int level, ByteVector& out) {
  thread_local std::unique_ptr<ZSTD_CCtx, ContextDeleter> context(ZSTD_createCCtx());
  start_zstd_frame(context.get(), level);
  std::size_t start = out.size();
  std::size_t bound = ZSTD_compressBound(plain.size());
  out.resize(start + bound);
  ZSTD_outBuffer to{out.data() + start, bound, 0};
  ZSTD_inBuffer from{plain.data(), plain.size(), 0};
  std::size_t left = ZSTD_compressStream2(context.get(), &to, &from, ZSTD_e_end);
  must(left, "compress");
  CHECK(left == 0, "zstd leaves {} bytes beyond its own bound", left);
  out.resize(start + to.pos);
}

std::size_t zstd_compressor_bytes(int level, std::size_t plain_bytes) {
  // A size of 0 would mean "unknown".
  return ZSTD_estimateCStreamSize_usingCParams(ZSTD_getCParams(level, std::max<std::size_t>(plain_bytes, 1), 0));
}

StreamEncoder make_zstd_encoder(int level, std::size_t expected_bytes, WorkMemory& memory) {
  auto counted = std::make_shared<CountedZstdContext<ZSTD_CCtx>>(memory, ZSTD_createCCtx_advanced);
  const auto size_hint = static_cast<int>(std::min<std::size_t>(expected_bytes, INT32_MAX));
  return [counted, level, size_hint](BytesView block, BlockPlace place, ByteVector& out) -> Result<void> {
    ZSTD_CCtx* const context = counted->context.get();
    if (context == nullptr) return *counted->memory.shortage();
    if (place.is_first) {
      start_zstd_frame(context, level);
      must(ZSTD_CCtx_setParameter(context, ZSTD_c_srcSizeHint, size_hint), "size hint");
    }
    ZSTD_inBuffer from{block.data(), block.size(), 0};
    for (;;) {
      constexpr std::size_t kRoom = 32 * KiB;
      const std::size_t start = out.size();
      out.resize(start + kRoom);
      ZSTD_outBuffer to{out.data() + start, kRoom, 0};
      const std::size_t left = ZSTD_compressStream2(context, &to, &from, place.is_last ? ZSTD_e_end : ZSTD_e_continue);
      if (counted->memory.shortage()) return *counted->memory.shortage();
      must(left, "compress");
      out.resize(start + to.pos);
      if (from.pos == from.size && left == 0) return {};
    }
  };
}

Result<void> codec_detail::read_zstd(BytesView compressed, CodecOutput& output) {
  thread_local std::unique_ptr<ZSTD_DCtx, ContextDeleter> context;
  if (!context) context.reset(ZSTD_createDCtx());
  ZstdReader reader(context.get(), compressed, nullptr);
  Result<bool> has_ended = false;
  while (has_ended && !*has_ended) has_ended = reader.step(output);
  if (ZSTD_sizeof_DCtx(context.get()) > kUsualZstdWindow + 1 * MiB) context.reset();
  if (!has_ended) return has_ended.error();
  return {};
}

std::size_t claimed_zstd_size(BytesView compressed) {
  const auto size = ZSTD_getFrameContentSize(compressed.data(), compressed.size());
  return size == ZSTD_CONTENTSIZE_UNKNOWN || size == ZSTD_CONTENTSIZE_ERROR ? 0 : size;
}

StreamDecoder make_zstd_decoder(BytesView compressed, WorkMemory& memory) {
  auto counted = std::make_shared<CountedZstdContext<ZSTD_DCtx>>(memory, ZSTD_createDCtx_advanced);
  if (!counted->context) return [&memory](StreamOutput&) -> Result<bool> { return *memory.shortage(); };
  return [counted, reader = ZstdReader(counted->context.get(), compressed, &memory)](StreamOutput& output) mutable {
    return reader.step(output);
  };
}

}  // namespace cordwood::record
