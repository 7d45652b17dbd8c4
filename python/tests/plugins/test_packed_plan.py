"""The plan of a tree gives each token its own path, by the ids of the sequences that were merged."""

import itertools
import unittest

import numpy as np
from focus_rollouts._models._tree import plan


def trees():
    """Yields the ends of trees, and the tokens from the root to each token. With two ids, sequences often branch."""
    for seed in range(60):
        rng = np.random.default_rng(seed)
        rows = [rng.integers(2, size=length) for length in rng.integers(1, 12, rng.integers(1, 30))]
        tree = plan.merged(rows)
        paths = {}
        for nodes in np.split(tree.nodes, np.cumsum([len(ids) for ids in rows])[:-1]):
            paths |= {node: nodes[: at + 1].tolist() for at, node in enumerate(nodes.tolist())}
        yield rows, tree, [paths[token] for token in range(len(tree.ends))]


class Plan(unittest.TestCase):
    def test_each_different_prefix_is_one_token(self):
        for rows, tree, paths in trees():
            ids = np.concatenate(rows)[tree.places]
            self.assertEqual(ids[tree.nodes].tolist(), np.concatenate(rows).tolist())
            prefixes = {tuple(row[: at + 1]) for row in rows for at in range(len(row))}
            self.assertCountEqual([tuple(ids[path]) for path in paths], prefixes)

    def test_a_query_sees_its_path_within_the_window(self):
        for (_, tree, paths), window in itertools.product(trees(), (None, 1, 3)):
            seen = []
            for call in plan.calls(tree.ends, window):
                self.assertEqual(call.start, len(seen))
                for keys, count in zip(np.split(call.keys, call.key_bounds[1:-1]), np.diff(call.query_bounds)):
                    seen += [keys[: len(keys) - later].tolist()[-(window or 0) :] for later in reversed(range(count))]
            self.assertEqual(seen, [path[-(window or 0) :] for path in paths])

    def test_a_convolution_reads_the_end_of_a_path(self):
        for _, tree, paths in trees():
            read = [[max(-1, token - back) for back in (3, 2, 1, 0)] for token in range(len(paths))]
            for history in plan.histories(tree.ends, 4).tolist():
                read[history[-1]] = history
            self.assertEqual(read, [([-1] * 3 + path)[-4:] for path in paths])

    def test_a_scan_goes_on_from_earlier_scans_and_has_little_padding(self):
        for _, tree, paths in trees():
            known = {-1: []}
            for segments, parents in plan.scans(tree.ends):
                self.assertLessEqual(len(segments) * max(map(len, segments)), plan.PADDED * sum(map(len, segments)))
                known |= {
                    token: [*known[parent], *range(segment.start, token + 1)]
                    for segment, parent in zip(segments, parents)
                    for token in segment
                }
            self.assertEqual([known[token] for token in range(len(paths))], paths)
