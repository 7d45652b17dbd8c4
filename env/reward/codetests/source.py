"""Reads the tests of a row without running them: their names, their packages, and whether they need only calls."""

import ast
import builtins
import sys
from importlib.machinery import PathFinder

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

TESTS_FILE = "<tests>"

# Through these modules, a test shares no state with the reply. Of the larger ones, only the named parts are known not to.
PURE_MODULES = {
    "__future__",
    "bisect",
    "cmath",
    "collections",
    "copy",
    "functools",
    "heapq",
    "itertools",
    "math",
    "operator",
    "re",
    "string",
    "typing",
}
PURE_NUMPY = {"allclose", "array_equal", "float32", "float64", "inf", "isclose", "ndarray"}
PURE_PARTS = {"np": PURE_NUMPY, "numpy": PURE_NUMPY, "pytest": {"approx", "raises"}, "unittest": {"TestCase", "main"}}
# The builtins, and the methods of TestCase, that look at files, at the identity of objects or at the process.
IMPURE_NAMES = {
    *("__import__", "dir", "eval", "exec", "globals", "id", "input", "locals", "open", "vars", "RecursionError"),
    *("assertIs", "assertIsNot", "assertLogs", "assertNoLogs", "assertWarns", "assertWarnsRegex"),
}

FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
DEFINITIONS = (*FUNCTIONS, ast.ClassDef)
IMPORTS = (ast.Import, ast.ImportFrom)


class UnusableTest(BaseException):
    """The tests cannot give a verdict on any reply."""


def parse_given(text: str) -> ast.Module:
    try:
        return ast.parse(text)
    except SyntaxError:
        # The prompt can end with the head of the function, such as `def f(x):`.
        return ast.parse(text + "\n    pass")


def nodes_of(trees: "list[Any]") -> "list[Any]":
    """Returns the nodes in the trees, without those of data. The tests of EvalPlus have up to a megabyte of data."""
    nodes = []
    waiting = list(trees)
    while waiting:
        node = waiting.pop()
        kind = type(node)
        if kind is ast.List or kind is ast.Tuple:
            waiting += node.elts
        elif kind is not ast.Constant:
            nodes.append(node)
            waiting += ast.iter_child_nodes(node)
    return nodes


def names_bound_by(node: "ast.AST") -> "list[str]":
    if isinstance(node, ast.Name):
        return [] if isinstance(node.ctx, ast.Load) else [node.id]
    if isinstance(node, IMPORTS):
        return [(alias.asname or alias.name).partition(".")[0] for alias in node.names]
    if isinstance(node, ast.arg):
        return [node.arg]
    return [node.name] if isinstance(node, (*DEFINITIONS, ast.ExceptHandler)) and node.name else []


def packages_of(nodes: "list[ast.AST]") -> "set[str]":
    modules = [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    modules += [node.module or "" for node in nodes if isinstance(node, ast.ImportFrom)]
    return {module.partition(".")[0] for module in modules}


def is_installed(package: str) -> bool:
    return package in sys.builtin_module_names or package in sys.modules or PathFinder.find_spec(package) is not None


def is_stub(function: "ast.FunctionDef | ast.AsyncFunctionDef") -> bool:
    """Reports whether a function has no body but a docstring, `pass`, `...` or `raise`."""
    return all(
        isinstance(line, (ast.Pass, ast.Raise)) or isinstance(line, ast.Expr) and isinstance(line.value, ast.Constant)
        for line in function.body
    )


def imports_solution(node: "ast.AST") -> bool:
    return isinstance(node, ast.ImportFrom) and node.module == "solution"


def is_left_to_us(statement: "Any") -> bool:
    """Reports whether a line starts the test runner or imports all of the reply. suite.py does both."""
    if imports_solution(statement):
        return bool(statement.names[0].name == "*")
    is_call = isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Call)
    return is_call and ast.unparse(statement.value.func) in ("unittest.main", "pytest.main")


class Source:
    """The parsed tests of a `request` of checker.go."""

    def __init__(self, request: "dict[str, Any]") -> None:
        self.request = request
        try:
            self.given = parse_given(request["Given"])
            self.setup = ast.parse(request["Setup"], TESTS_FILE)
            self.tests = [ast.parse(text, TESTS_FILE) for text in request["Asserts"]]
            if request["Plus"]:
                ast.parse(request["Plus"]["Reference"], "<reference>")
        except (SyntaxError, ValueError) as error:
            raise UnusableTest(f"the tests raise {type(error).__name__} before they use the reply: {error}") from None
        if request["Runner"]:
            for tree in self.tests:
                tree.body = [line for line in tree.body if not is_left_to_us(line)]
        self.top_level = [line for tree in (self.setup, *self.tests) for line in tree.body]
        self.nodes = nodes_of(self.top_level)
        self.bound = {name for node in self.nodes for name in names_bound_by(node)}
        self.loaded = {node.id for node in self.nodes if isinstance(node, ast.Name)}
        self.attributes = [node for node in self.nodes if isinstance(node, ast.Attribute)]
        self.imported_from_reply = {
            alias.name for node in self.nodes if imports_solution(node) for alias in node.names
        } - {"*"}
        # asked_for has the names that the reply must define, whatever else has such a name.
        stubs = {line.name for line in self.given.body if isinstance(line, FUNCTIONS) and is_stub(line)}
        self.asked_for = {*request["Names"], *self.imported_from_reply, *stubs}
        # free has the other names that the tests use and do not define.
        self.free = self.loaded - self.bound - self.asked_for
        self.packages = packages_of([*self.given.body, *self.top_level]) - {"solution", "__main__"}

    def require_packages(self) -> None:
        """Raises unless Python has what the prompt, the tests and the reference import. No reply could make up for it."""
        needed = {*self.packages, *self.request["Packages"]}
        if self.needs_pytest():
            needed.add("pytest")
            if "anyio" not in {node.attr for node in self.attributes} and any(
                isinstance(f, ast.AsyncFunctionDef) for f in self.test_functions()
            ):
                needed.add("pytest_asyncio")
        missing = sorted(package for package in needed if not is_installed(package))
        if missing:
            raise UnusableTest(f"Python lacks the package {missing[0]}: install it for python.interpreter")

    def implied_modules(self) -> "set[str]":
        """Returns the modules that the tests use without an import, as MBPP's tests use math."""
        owners = {node.value.id for node in self.attributes if isinstance(node.value, ast.Name)}
        return {name for name in owners & self.free if is_installed(name) and name != "solution"}

    def asks_for_builtin(self) -> bool:
        """Reports whether the reply must define one of the builtins, because the tests use nothing else: `assert pow(2, 3) == 8`."""
        return not self.asked_for and self.free - self.implied_modules() <= vars(builtins).keys()

    def test_functions(self) -> "list[Any]":
        return [line for line in self.top_level if isinstance(line, FUNCTIONS) and line.name.startswith("test")]

    def needs_pytest(self) -> bool:
        """Reports whether pytest would do more than call each test function. It takes longer to start than most tests run."""
        if self.request["Runner"] != "pytest":
            return False
        if "pytest" in self.bound or any(isinstance(node, (ast.Yield, ast.YieldFrom)) for node in self.nodes):
            return True
        if any(name.lower().startswith(("setup", "teardown")) for name in self.bound):
            return True
        if any(
            isinstance(line, ast.ClassDef) and (line.name.startswith("Test") or line.bases) for line in self.top_level
        ):
            return True
        return any(
            isinstance(f, ast.AsyncFunctionDef) or f.decorator_list or ast.unparse(f.args)
            for f in self.test_functions()
        )

    def needs_only_calls(self) -> bool:
        """Reports whether the tests reach the reply only through arguments and results, and so can run in another sandbox."""
        helpers = nodes_of(
            [line for line in self.given.body if isinstance(line, DEFINITIONS) and line.name not in self.asked_for]
        )
        used = self.loaded | {node.id for node in helpers if isinstance(node, ast.Name)}
        given_imports = [
            line for line in self.given.body if isinstance(line, IMPORTS) and {*used, "*"} & set(names_bound_by(line))
        ]
        if self.asks_for_builtin() or not self.implied_modules() <= PURE_MODULES:
            return False
        return all(is_pure(node) for node in (*self.nodes, *helpers, *given_imports))


def is_pure(node: "ast.AST") -> bool:
    if isinstance(node, ast.Import):
        return all(
            alias.name in PURE_MODULES or alias.name in PURE_PARTS and (alias.asname or alias.name) in PURE_PARTS
            for alias in node.names
        )
    if isinstance(node, ast.ImportFrom):
        return (
            node.module in PURE_MODULES
            or node.module == "solution"
            or all(alias.name in PURE_PARTS.get(node.module or "", ()) for alias in node.names)
        )
    if isinstance(node, ast.Name):
        return node.id not in IMPURE_NAMES or not hasattr(builtins, node.id)
    if isinstance(node, ast.Attribute):
        owner = getattr(node.value, "id", "")
        if owner in PURE_PARTS:
            return node.attr in PURE_PARTS[owner]
        return node.attr not in IMPURE_NAMES and not node.attr.startswith("__")  # a copy of a function has no __doc__
    if isinstance(node, ast.Compare):
        # `f(v) is v` does not hold for a copy, but `f(v) is None` does.
        pairs = zip(node.ops, node.comparators)
        return all(
            isinstance(right, ast.Constant) and type(right.value) in (bool, type(None))
            for op, right in pairs
            if isinstance(op, (ast.Is, ast.IsNot))
        )
    if isinstance(node, FUNCTIONS) and node.name.startswith("test"):
        return ast.unparse(node.args) in ("", "self")  # any other parameter is a fixture, such as capsys
    return not isinstance(node, ast.Global)
