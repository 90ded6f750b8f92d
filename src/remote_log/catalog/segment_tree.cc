#include "remote_log/catalog/segment_tree.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>

namespace cordwood::remote_log {
namespace {

using TreeNode = SegmentTree::Node;

bool precedes(const TreeNode& a, const TreeNode& b) {
  return std::pair(a.entry.base_offset(), a.entry.id()) < std::pair(b.entry.base_offset(), b.entry.id());
}

int height_of(const TreeNode* tree) {
  return tree != nullptr ? tree->summary.height : 0;
}

TreeNode* summarized(TreeNode* node) {
  SegmentTree::Summary& summary = node->summary;
  summary = SegmentTree::Summary::of(node->entry);
  for (const TreeNode* child : {node->left, node->right}) {
    if (child == nullptr) continue;
    summary.is_contiguous = summary.is_contiguous && child->summary.is_contiguous &&
                            child->summary.min_base_offset <= next(summary.max_last_offset) &&
                            summary.min_base_offset <= next(child->summary.max_last_offset);
    summary.may_overlap = summary.may_overlap || child->summary.may_overlap ||
                          (child->summary.min_base_offset <= summary.max_last_offset &&
                           summary.min_base_offset <= child->summary.max_last_offset);
    summary.height = std::max(summary.height, static_cast<std::uint8_t>(child->summary.height + 1));
    summary.min_base_offset = std::min(summary.min_base_offset, child->summary.min_base_offset);
    summary.max_last_offset = std::max(summary.max_last_offset, child->summary.max_last_offset);
    summary.max_timestamp = std::max(summary.max_timestamp, child->summary.max_timestamp);
    summary.min_epoch = std::min(summary.min_epoch, child->summary.min_epoch);
    summary.max_epoch = std::max(summary.max_epoch, child->summary.max_epoch);
    summary.may_have_txn_index |= child->summary.may_have_txn_index;
  }
  return node;
}

using TreeSide = TreeNode* TreeNode::*;

// Makes the child on the side `up` the root.
TreeNode* rotated(TreeNode* tree, TreeSide up, TreeSide down) {
  TreeNode* const root = tree->*up;
  tree->*up = root->*down;
  root->*down = summarized(tree);
  return summarized(root);
}

// The heights of the two subtrees may differ by two.
TreeNode* rebalanced(TreeNode* tree) {
  TreeSide high = &TreeNode::left;
  TreeSide low = &TreeNode::right;
  if (height_of(tree->*high) < height_of(tree->*low)) std::swap(high, low);
  TreeNode* const child = tree->*high;
  if (child == nullptr || height_of(child) - height_of(tree->*low) < 2) return summarized(tree);
  if (height_of(child->*high) < height_of(child->*low)) tree->*high = rotated(child, low, high);
  return rotated(tree, high, low);
}

TreeNode* with_node(TreeNode* tree, TreeNode& node) {
  if (tree == nullptr) {
    node.left = node.right = nullptr;
    return summarized(&node);
  }
  TreeNode*& side = precedes(node, *tree) ? tree->left : tree->right;
  side = with_node(side, node);
  return rebalanced(tree);
}

TreeNode* without_node(TreeNode* tree, const TreeNode& node) {
  if (tree != &node) {
    TreeNode*& side = precedes(node, *tree) ? tree->left : tree->right;
    side = without_node(side, node);
    return rebalanced(tree);
  }
  if (tree->right == nullptr) return tree->left;
  TreeNode* successor = tree->right;
  while (successor->left != nullptr) successor = successor->left;
  successor->right = without_node(tree->right, *successor);
  successor->left = tree->left;
  return rebalanced(successor);
}

}  // namespace

SegmentTree::Summary SegmentTree::Summary::of(const SegmentEntry& entry) {
  const std::span<const storage::EpochEntry> epochs = entry.epochs();
  return {.min_base_offset = entry.base_offset(),
          .max_last_offset = entry.last_offset(),
          .max_timestamp = entry.max_timestamp(),
          .min_epoch = epochs.empty() ? LeaderEpoch{-1} : epochs.front().epoch,
          .max_epoch = epochs.empty() ? LeaderEpoch{-1} : epochs.back().epoch,
          .may_have_txn_index = entry.may_have_txn_index()};
}

void SegmentTree::insert(Node& node) {
  root_ = with_node(root_, node);
}

void SegmentTree::erase(const Node& node) {
  root_ = without_node(root_, node);
}

}  // namespace cordwood::remote_log
