#include "net/host_name.h"

#include <netdb.h>
#include <unistd.h>

#include <array>
#include <climits>

namespace cordwood::net {

std::string canonical_host_name() {
  std::array<char, HOST_NAME_MAX + 1> plain{};
  if (::gethostname(plain.data(), plain.size() - 1) != 0) return "localhost";
  addrinfo hints{};
  hints.ai_flags = AI_CANONNAME;
  addrinfo* found = nullptr;
  if (::getaddrinfo(plain.data(), nullptr, &hints, &found) != 0) return plain.data();
  std::string name = found->ai_canonname != nullptr ? found->ai_canonname : plain.data();
  ::freeaddrinfo(found);
  return name;
}

}  // namespace cordwood::net
