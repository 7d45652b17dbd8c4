"""Finds out what a file defines before it is imported."""

import ast
import builtins
import functools
import importlib
import importlib.util
import os
import sys
from importlib.machinery import PathFinder

from . import children, versions
from .calls import Call, Limit, Unsupported

FOLDERS = set()  # of everything loaded; errors point to lines of files in them
MODULES = []  # that were loaded from a file of the job
ROOTS = []  # folders in which the files of the job find their own modules
ASIDE = {}  # by folder: its modules whose names belong to another folder now
PYTHON_IMPORT = builtins.__import__


def locate(path: str) -> str:
    """Returns the file of a path, or of an installed module, without importing anything."""
    if path.endswith(".py") or os.path.isfile(path):
        if not os.path.isfile(path):
            raise Unsupported(f"{path}: there is no such file")
        return os.path.abspath(path)
    if path == "__main__":
        raise Unsupported("a worker cannot import your running script. In Python, pass the function itself, as in Job(reward=score)")
    if path.startswith("object:"):
        raise Unsupported(f"{path}: your process has given the job no such object. Pass the function or class itself")
    if os.getcwd() not in sys.path:
        sys.path.append(os.getcwd())  # last, so that a file there replaces no package
    spec = None
    for name in path.split("."):
        if spec is None:
            spec = importlib.util.find_spec(name)
        else:
            spec = PathFinder.find_spec(name, spec.submodule_search_locations or [])
        if spec is None:
            raise Unsupported(
                f"{path} is neither a file nor a module of {sys.executable}: no {name}. "
                "Correct the path, install the package there, or set python.interpreter"
            )
    if not spec.origin or not spec.origin.endswith(".py"):
        raise Unsupported(f"{path}: this module has no Python file")
    return spec.origin


def read_tree(file: str) -> ast.Module:
    """Returns the syntax tree of a file. A script that would train when imported is refused."""
    versions.check(file)
    versions.DIGESTS[file] = versions.digest(file)
    with open(file, "rb") as source:
        tree = ast.parse(source.read(), file)
    for call in calls_at_import(tree):
        target = call.func
        name = target.attr if isinstance(target, ast.Attribute) else getattr(target, "id", "")
        owner = ast.unparse(target.value) if isinstance(target, ast.Attribute) else ""
        if name == "train" or name.endswith("Trainer") or (name in ("fit", "learn") and "trainer" in owner.lower()):
            raise Unsupported(
                f"{short(file)}:{call.lineno}: this line trains ({ast.unparse(target)}), and it runs when the file is "
                'imported. Put it under `if __name__ == "__main__":`, or move the reward to a file of its own'
            )
    return tree


def calls_at_import(tree):
    """Yields the calls that importing a file makes, also those inside of its own functions."""
    functions = {node.name: node for node in tree.body if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))}
    nodes = list(tree.body)
    while nodes:
        node = nodes.pop()
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)):
            continue
        if isinstance(node, ast.If) and "__name__" in ast.unparse(node.test):
            nodes += node.orelse
            continue
        if isinstance(node, ast.Call):
            yield node
            called = functions.pop(getattr(node.func, "id", None), None)
            nodes += called.body if called else []
        nodes += ast.iter_child_nodes(node)


@functools.lru_cache(None)
def root_of(path):
    """Returns the folder of the job whose files a path belongs to, or None."""
    return max((root for root in ROOTS if path.startswith(root + os.sep) and "site-packages" not in path), key=len, default=None)


@functools.lru_cache(None)
def has_module(root, name):
    return PathFinder.find_spec(name, [root]) is not None


def home_of(module: object) -> object:
    values = getattr(module, "__dict__", {})  # getattr could import something: some modules are lazy
    return root_of(values.get("__file__") or next(iter(values.get("__path__") or ()), ""))


def files_of_job() -> dict[str, str]:
    """Returns the SHA-256 of each file that the job imports, by its path below the folder where its imports begin."""
    for module in [*MODULES, *sys.modules.values(), *(m for aside in ASIDE.values() for m in aside.values())]:
        root, file = home_of(module), getattr(module, "__dict__", {}).get("__file__")
        if root and file and os.path.isfile(file):
            versions.record(file, root)
    return {os.path.relpath(file, root_of(file)): versions.DIGESTS[file] for file in sorted(versions.USED) if root_of(file)}


def put_first(root):
    """Makes imports find the modules of a folder. Those of the same names from other folders are put aside."""
    for name, module in list(sys.modules.items()):
        home = home_of(module)
        if home not in (None, root) and module not in MODULES and has_module(root, name.partition(".")[0]):
            ASIDE.setdefault(home, {})[name] = sys.modules.pop(name)
    sys.modules.update(ASIDE.pop(root, {}))
    sys.path[:] = [root] + [path for path in sys.path if path != root]


def import_beside(name, globals=None, locals=None, fromlist=(), level=0):
    """Runs the import statements if the job has files in several folders. Each file gets the modules of its own folder."""
    root, top = root_of((globals or {}).get("__file__") or ""), name.partition(".")[0]
    if root and not level and has_module(root, top):
        home = home_of(sys.modules[top]) if top in sys.modules else sys.path[0] in ROOTS and sys.path[0]
        if home and home != root:
            put_first(root)
    return PYTHON_IMPORT(name, globals, locals, fromlist, level)


def uncover(name, root):
    """Imports the installed package that a file of the same name hides, as verl's math_verify.py does."""
    spec = PathFinder.find_spec(name, [path for path in sys.path if path not in ROOTS and path != root])
    if spec and spec.origin and name not in sys.modules:
        children.FILES[name] = spec.origin
        sys.modules[name] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(sys.modules[name])


def import_file(file, tree):
    """Imports a file, without the package around it if it can: packages such as verl take long to import."""
    folder, name = os.path.split(file)
    FOLDERS.add(folder)
    root, names = folder, [name[:-3]] * (name != "__init__.py")
    while os.path.exists(os.path.join(root, "__init__.py")):
        root, package = os.path.split(root)
        names.insert(0, package)
    if root not in sys.path or "site-packages" not in root:
        if root not in ROOTS:
            ROOTS.append(root)
            root_of.cache_clear()
        if len(ROOTS) > 1:
            builtins.__import__ = import_beside
        put_first(root)
        versions.record(file, root)
        versions.record_folder(folder)
    if folder not in sys.path and "site-packages" not in folder:
        sys.path.append(folder)  # it was first when the user ran the file as a script
    name = ".".join(names)
    if getattr(sys.modules.get(name), "__file__", None) == file:
        return sys.modules[name]
    if file.endswith("__init__.py") or any(isinstance(node, ast.ImportFrom) and node.level for node in ast.walk(tree)):
        return importlib.import_module(name)
    if len(names) == 1 and any(used.partition(".")[0] == name for _, used in versions.imports(tree)):
        uncover(name, root)
    # With a dot in the name, pickle would import the packages around the file.
    own = f"{name.replace('.', '_')}_{len(MODULES)}" if name in sys.modules or "." in name else name
    spec = importlib.util.spec_from_file_location(own, file)
    module = sys.modules[own] = importlib.util.module_from_spec(spec)
    module.__package__ = ".".join(names[:-1])
    sys.modules.setdefault(name, module)
    children.FILES[own] = file
    MODULES.append(module)
    try:
        spec.loader.exec_module(module)
    except BaseException:
        for key in (own, name):
            if sys.modules.get(key) is module:
                del sys.modules[key]
        raise
    return module


async def import_module(call: Call, file: str, tree: ast.Module) -> object:
    try:
        return await call.run(import_file, file, tree)
    except ModuleNotFoundError as error:
        raise Unsupported(
            f"{error}: {sys.executable} does not have it. Install the package with `{sys.executable} -m pip install ...`, "
            "or set python.interpreter to an interpreter that has it"
        ).with_traceback(error.__traceback__) from None
    except (SystemExit, Limit) as error:
        what = "ends Python" if isinstance(error, SystemExit) else f"still runs after {call.limit:g} s"
        raise Unsupported(
            f"this line {what} while the file is imported. Put what the script does, also reading its arguments, under "
            '`if __name__ == "__main__":`, or move the reward to a file of its own'
        ).with_traceback(error.__traceback__) from None


def short(file: str) -> str:
    """Returns the path of a file as seen from the current directory, if it is below it."""
    path = os.path.relpath(file)
    return file if path.startswith("..") else path
