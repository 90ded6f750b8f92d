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

// SplitMix64's finalizer, so that even consecutive ids give a balanced tree.
std::uint64_t priority_of(const TreeNode& node) {
  std::uint64_t bits = node.entry.id().high * 0x9e3779b97f4a7c15ULL + node.entry.id().low;
  bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9ULL;
  bits = (bits ^ (bits >> 27)) * 0x94d049bb133111ebULL;
  return bits ^ (bits >> 31);
}

TreeNode* summarized(TreeNode* node) {
  SegmentTree::Summary& summary = node->summary;
  summary = SegmentTree::Summary::of(node->entry);
  for (const TreeNode* child : {node->left, node->right}) {
    if (child == nullptr) continue;
    summary.is_contiguous = summary.is_contiguous && child->summary.is_contiguous &&
                            child->summary.min_base_offset <= next(summary.max_last_offset) &&
                            summary.min_base_offset <= next(child->summary.max_last_offset);
    summary.min_base_offset = std::min(summary.min_base_offset, child->summary.min_base_offset);
    summary.max_last_offset = std::max(summary.max_last_offset, child->summary.max_last_offset);
    summary.max_timestamp = std::max(summary.max_timestamp, child->summary.max_timestamp);
    summary.min_epoch = std::min(summary.min_epoch, child->summary.min_epoch);
    summary.max_epoch = std::max(summary.max_epoch, child->summary.max_epoch);
    summary.may_have_txn_index |= child->summary.may_have_txn_index;
  }
  return node;
}

// Returns the nodes before `pivot` and those after it. `pivot` itself is left out.
std::pair<TreeNode*, TreeNode*> split_tree(TreeNode* tree, const TreeNode& pivot) {
  if (tree == nullptr) return {};
  if (tree == &pivot) return {tree->left, tree->right};
  if (precedes(*tree, pivot)) {
    const auto [before, after] = split_tree(tree->right, pivot);
    tree->right = before;
    return {summarized(tree), after};
  }
  const auto [before, after] = split_tree(tree->left, pivot);
  tree->left = after;
  return {before, summarized(tree)};
}

TreeNode* join_trees(TreeNode* before, TreeNode* after) {
  if (before == nullptr) return after;
  if (after == nullptr) return before;
  if (priority_of(*before) > priority_of(*after)) {
    before->right = join_trees(before->right, after);
    return summarized(before);
  }
  after->left = join_trees(before, after->left);
  return summarized(after);
}

TreeNode* with_node(TreeNode* tree, TreeNode& node) {
  if (tree == nullptr || priority_of(node) > priority_of(*tree)) {
    const auto [before, after] = split_tree(tree, node);
    node.left = before;
    node.right = after;
    return summarized(&node);
  }
  TreeNode*& side = precedes(node, *tree) ? tree->left : tree->right;
  side = with_node(side, node);
  return summarized(tree);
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
  const auto [before, after] = split_tree(root_, node);
  root_ = join_trees(before, after);
}

}  // namespace cordwood::remote_log
