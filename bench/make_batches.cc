// Writes the batches that both engines append: make_batches <file> <batches> <records per batch> <mean bytes per value>.
#include "measuring.h"
#include "records.h"

int main(int argc, char** argv) {
  using namespace cordwood;
  if (argc != 5) {
    std::fprintf(stderr, "usage: make_batches <file> <batches> <records per batch> <mean bytes per value>\n");
    return 1;
  }
  bench::Surroundings around;
  auto batches = std::atoi(argv[2]);
  auto records = std::atoi(argv[3]);
  const auto value_bytes = static_cast<std::size_t>(std::atoi(argv[4]));
  ByteVector out;
  for (int i = 0; i < batches; ++i) {
    const ByteVector batch = bench::make_batch(around.random, records, value_bytes, around.clock.now());
    out.insert(out.end(), batch.begin(), batch.end());
  }
  bench::must(io::write_file_atomically(around.fs, argv[1], out, io::Fsync::no));
  return 0;
}
