// Segments in the order of their base offsets, with a summary of every subtree.
//
// Segments overlap, and their timestamps are in no order, so a sorted list cannot be searched. A walk of this tree
// skips the subtrees whose summary rules out a match. It is an AVL tree, so no choice of ids or offsets can unbalance
// it. It links nodes that its caller owns.
// Thread safety: const methods may run concurrently.
#pragma once

#include <cstdint>

#include "base/types.h"
#include "remote_log/catalog/segment_entry.h"

namespace cordwood::remote_log {

class SegmentTree {
 public:
  struct Summary {
    Offset min_base_offset;
    Offset max_last_offset;
    TimestampMs max_timestamp;
    LeaderEpoch min_epoch;  // -1 for a segment without epochs
    LeaderEpoch max_epoch;
    bool may_have_txn_index = false;
    bool is_contiguous = true;  // if set, the segments leave out no offset between the two bounds
    bool may_overlap = false;   // if not set, no two segments have an offset in common
    std::uint8_t height = 1;

    static Summary of(const SegmentEntry& entry);
  };

  struct Node {
    explicit Node(const RemoteSegment& segment) : entry(segment) {}

    SegmentEntry entry;
    Node* left = nullptr;
    Node* right = nullptr;
    Summary summary;
  };

  // The node must keep its address until it is erased.
  void insert(Node& node);
  // The node must be in the tree.
  void erase(const Node& node);

  // Visits, in order, the entries whose own summary `matches` accepts, until `visit` returns false. If `matches`
  // rejects a summary, it must also reject every part of it. It may become stricter during the walk.
  template <class Matches, class Visit>
  void walk(const Matches& matches, const Visit& visit) const {
    walk_from(root_, matches, visit);
  }
  // Null if the tree is empty.
  const Summary* summary() const { return root_ != nullptr ? &root_->summary : nullptr; }

 private:
  template <class Matches, class Visit>
  static bool walk_from(const Node* node, const Matches& matches, const Visit& visit) {
    for (; node != nullptr && matches(node->summary); node = node->right) {
      if (!walk_from(node->left, matches, visit)) return false;
      if (matches(Summary::of(node->entry)) && !visit(node->entry)) return false;
    }
    return true;
  }

  Node* root_ = nullptr;
};

}  // namespace cordwood::remote_log
