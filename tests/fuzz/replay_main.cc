// Runs a fuzz entry point over every file of a corpus directory: what a fuzzer once found stays found in the everyday
// suite. Fails when there is no corpus.
//
//   fuzz_replay <name> <directory or file> ...
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

using EntryPoint = int(const std::uint8_t* data, std::size_t size);

#define ENTRY_POINT(name) extern "C" EntryPoint cordwood_fuzz_##name;
#include "entry_points.inc"
#undef ENTRY_POINT

namespace {

const std::map<std::string_view, EntryPoint*> kEntryPoints = {
#define ENTRY_POINT(name) {#name, cordwood_fuzz_##name},
#include "entry_points.inc"
#undef ENTRY_POINT
};

void run(EntryPoint* entry_point, const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  std::vector<char> bytes((std::istreambuf_iterator<char>(file)), std::istreambuf_iterator<char>());
  // A buffer of exactly this size, so that the address sanitizer sees a read of one byte too many.
  auto exact = std::make_unique<std::uint8_t[]>(bytes.size());
  std::copy(bytes.begin(), bytes.end(), exact.get());
  std::printf("%s (%zu bytes)\n", path.c_str(), bytes.size());
  std::fflush(stdout);
  entry_point(exact.get(), bytes.size());
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3 || !kEntryPoints.contains(argv[1])) {
    std::fprintf(stderr, "usage: fuzz_replay NAME PATH...; ./dev fuzz lists the names\n");
    return 2;
  }
  std::vector<std::filesystem::path> files;
  for (int i = 2; i < argc; ++i) {
    if (!std::filesystem::is_directory(argv[i])) {
      files.emplace_back(argv[i]);
      continue;
    }
    for (const auto& entry : std::filesystem::recursive_directory_iterator(argv[i])) {
      if (entry.is_regular_file()) files.push_back(entry.path());
    }
  }
  std::ranges::sort(files);
  for (const std::filesystem::path& file : files) run(kEntryPoints.at(argv[1]), file);
  std::printf("%zu inputs\n", files.size());
  return files.empty() ? 1 : 0;
}
