// inspector/sentences.h — numbers in sentences as the page writes them: "offset 6,704".
#pragma once

#include <string>
#include <string_view>

#include "base/types.h"

namespace cordwood::inspector {

// Numbers of four digits and more get a comma at each thousand. What is no number stays as it is: times, names of files, versions,
// hex, what stands behind '=', '-', '_', '/' or '.', and whatever begins with a zero.
std::string with_separators(std::string_view text);

// Returns "512 B", "1.50 KiB" or "0.99 MiB". It must agree with bytes() in web/src/lib/format.ts, because the page shows
// both side by side.
std::string size_words(ByteCount size);

}  // namespace cordwood::inspector
