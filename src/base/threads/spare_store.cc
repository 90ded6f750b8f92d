#include "base/threads/spare_store.h"

namespace cordwood {
namespace {

thread_local bool is_spare_store_destroyed = false;

}  // namespace

SpareStore::~SpareStore() {
  is_spare_store_destroyed = true;
  current_ = nullptr;
}

SpareStore* SpareStore::open() {
  if (is_spare_store_destroyed) return nullptr;
  thread_local SpareStore store;
  current_ = &store;
  return current_;
}

void SpareStore::add(std::size_t index, void* object, void (*destroy)(void*)) {
  if (index >= by_type_.size()) by_type_.resize(index + 1);
  by_type_[index].reset(object, destroy);
}

}  // namespace cordwood
