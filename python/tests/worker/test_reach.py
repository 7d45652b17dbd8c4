"""What the worker reads from bytecode does not depend on the version of Python. The stage `pythons` runs several."""

import copy
import unittest

from focus_worker.environments import shared
from focus_worker.rewards import keys
from focus_worker.runtime import blame
from focus_worker.runtime.reach import Reach


def function(body, parameters="key, value, cache={}, log=[], w=[1, 2]", first_line=1):
    source = "\n" * (first_line - 1) + f"def score({parameters}):\n    " + body.replace("\n", "\n    ")
    names = {"__name__": "__main__"}
    exec(source, names)  # noqa: S102
    return names["score"]


def digest(score):
    return Reach(score, None).code_digest()


class DigestTest(unittest.TestCase):
    def test_a_default_counts_unless_the_function_fills_it(self):
        for body in (
            "cache[key] = 1",
            "cache[key] = w",
            "cache[w[value]] = value",
            "cache[key if value else 0] = w",
            "cache[\n key\n] = value",
            "for one in w: cache[one] = 1",
            "for one in w: log.append(one)",
            "[log.append(one) for one in w]",
            "log[:] = w",
            "log[value:] = w",
            "return w, cache.setdefault(key, 1)",
            "return key, w, log.append(1)",
            "log.append([]); return key, w, log[0].append(1)",
            "log.append([]); return key, w, (log if key else log)[0].append(1)",
            "cache[value in w] = value",
        ):
            with self.subTest(body):
                score = function(body)
                defaults, before = copy.deepcopy(score.__defaults__), digest(score)
                score("a", 1)
                self.assertNotEqual(score.__defaults__, defaults)
                self.assertEqual(digest(score), before)
                score.__defaults__[-1].append(3)
                self.assertNotEqual(digest(score), before)

    def test_another_constant_is_other_code(self):
        for body in ("return key[:80]", "return key[::80]", "return 80", "class Limit:\n most = 80"):
            with self.subTest(body):
                self.assertNotEqual(digest(function(body)), digest(function(body.replace("80", "90"))))

    def test_another_line_is_the_same_code(self):
        body = "class Limit:\n most = 3 if key else 500\n def of(self): return 1"
        self.assertEqual(len({digest(function(body, first_line=line)) for line in (1, 2, 499, 900)}), 1)


class NamesTest(unittest.TestCase):
    def test_the_source_has_what_the_code_reads(self):
        for body, lines in {
            "return key, value.label": {"key", "value.label"},
            "return key['content'], value.get('role')": {"key['content']", "value.get('role')"},
            "return 'overall'": {"'overall'"},
            "return key(content=1)": {"key"},
            "unread = 1; return key": {"key"},
            "return lambda: key.label": {"key.label"},
        }.items():
            with self.subTest(body):
                self.assertEqual(set(Reach(function(body), None).source().split()) - {"_"}, lines)

    def test_an_import_is_found(self):
        self.assertIn("focus_sandbox", Reach(function("import focus_sandbox"), None).packages)

    def test_a_use_of_the_keywords_is_found(self):
        self.assertTrue(keys.ignores_keywords(function("return key, key", "key, **rest")))
        self.assertFalse(keys.ignores_keywords(function("return key, rest", "key, **rest")))

    def test_an_assignment_of_a_nonlocal_is_found(self):
        for statement, want in (("key = 1", True), ("return key", False)):
            inner = function(f"def inner():\n nonlocal key\n {statement}\nreturn inner")(1, 2)
            self.assertEqual(shared.rebinds(inner.__code__), want, statement)

    def test_the_instruction_that_failed_is_named(self):
        for body, want in {
            "raise ValueError": "RAISE_VARARGS",
            "key.missing": "LOAD_ATTR",
            "import no_such_module": "IMPORT_NAME",
        }.items():
            got = None
            try:
                function(body)(1, 2)
            except (ValueError, AttributeError, ImportError) as error:
                got = blame.last_operation(error)
            self.assertEqual(got, want)
