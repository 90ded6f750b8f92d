// orders DIRECTORY: appends three records to the topic "orders" and prints all of its records.
#include <cordwood/cordwood.h>

#include <iostream>

cordwood::Result<void> run(const char* directory) {
  const cordwood::Store store = TRY(cordwood::Store::open(directory));
  const cordwood::Log log = TRY(store.open_log("orders", {{"retention.ms", "86400000"}}));

  TRY(log.append({.key = "ada", .value = "2 apples", .headers = {{"source", "web"}}}));
  TRY(log.append_batch({{.key = "bob", .value = "1 pear"}, {.key = "eve", .value = "6 plums"}},
                       cordwood::Compression::zstd));
  TRY(log.flush());

  for (const auto& record : log.read()) {
    if (!record) return record.error();
    std::cout << record->offset.value << ' ' << record->key.value_or("-") << ": " << record->value.value_or("-")
              << '\n';
  }
  return store.close();
}

int main(int argc, char** argv) {
  const cordwood::Result<void> result = run(argc > 1 ? argv[1] : "data");
  if (!result) std::cerr << result.error().message() << '\n';
  return result ? 0 : 1;
}
