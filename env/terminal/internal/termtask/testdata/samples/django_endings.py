"""One test for each way in which a test of Django can end."""

import sys
import unittest

from django.test import SimpleTestCase


class Endings(SimpleTestCase):
    def test_passes(self):
        pass

    def test_fails(self):
        self.assertEqual(1 + 1, 3)

    def test_error(self):
        raise RuntimeError("no database")

    def test_skipped(self):
        self.skipTest("not here")

    @unittest.expectedFailure
    def test_expected_failure(self):
        self.assertEqual(1 + 1, 3)

    def test_docstring_passes(self):
        """A docstring is the name of a test that passes."""

    def test_docstring_fails(self):
        """A docstring is the name of a test that fails."""
        self.assertEqual(1 + 1, 3)

    def test_docstring_prints_ok_and_fails(self):
        """A docstring is the name of a test that prints ok and fails."""
        print("ok", file=sys.stderr)
        self.assertEqual(1 + 1, 3)

    def test_same_docstring_1(self):
        """Two tests have this name, and the last one passes."""
        self.assertEqual(1 + 1, 3)

    def test_same_docstring_2(self):
        """Two tests have this name, and the last one passes."""

    def test_version(self):
        """--version is equivalent to version"""
        print("5.2", end="", file=sys.stderr)

    def test_prints_and_passes(self):
        print("Internal Server Error: /page/\nsecond line", file=sys.stderr)

    def test_prints_and_fails(self):
        print("Internal Server Error: /page/", file=sys.stderr)
        self.assertEqual(1 + 1, 3)

    def test_prints_ok_and_fails(self):
        print("first line\nok", file=sys.stderr)
        self.assertEqual(1 + 1, 3)

    def test_subtest_fails(self):
        for i in (1, 2):
            with self.subTest(i=i):
                self.assertEqual(i, 1)
