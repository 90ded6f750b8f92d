// A priority queue of indexes that returns the one with the lowest load first.
//
// Equal loads leave in the order of java.util.PriorityQueue, so that assignments equal Kafka's. The standard library
// does not specify that order. Thread safety: none.
#pragma once

#include <cstddef>
#include <vector>

namespace cordwood::broker::groups::streams {

class LoadQueue {
 public:
  bool empty() const { return heap_.empty(); }
  void clear() { heap_.clear(); }

  void push(std::size_t index, double load) {
    std::size_t hole = heap_.size();
    heap_.emplace_back();
    for (; hole > 0 && load < heap_[(hole - 1) / 2].load; hole = (hole - 1) / 2) heap_[hole] = heap_[(hole - 1) / 2];
    heap_[hole] = {index, load};
  }

  // The queue must not be empty.
  std::size_t pop() {
    const std::size_t least = heap_.front().index;
    const Entry last = heap_.back();
    heap_.pop_back();
    if (heap_.empty()) return least;
    std::size_t hole = 0;
    for (std::size_t child = 1; child < heap_.size(); child = 2 * hole + 1) {
      if (child + 1 < heap_.size() && heap_[child + 1].load < heap_[child].load) ++child;
      if (last.load <= heap_[child].load) break;
      heap_[hole] = heap_[child];
      hole = child;
    }
    heap_[hole] = last;
    return least;
  }

 private:
  struct Entry {
    std::size_t index = 0;
    double load = 0;
  };
  std::vector<Entry> heap_;
};

}  // namespace cordwood::broker::groups::streams
