"""Finds the methods of a class, whatever their decorators, and reads its list `tools`. It evaluates no property."""

from __future__ import annotations

import difflib
import enum
import functools
import gc
import inspect
import re
import types
from collections.abc import Callable, Collection, Mapping
from typing import Any, NamedTuple

from ..runtime.calls import Unsupported
from .hints import captured, wrapped_by, written_hints
from .signatures import Signature, is_async
from .tool_objects import is_tool_object
from .tools import is_method

# The methods of these packages' base classes are no part of the user's class.
LIBRARIES = ("pydantic.", "focus_rollouts.")
# A plug-in's class is itself the environment, such as the one that relays the calls of a TRL script.
PLUGINS = "focus_rollouts.plugins."
PROPERTY = re.compile(r"(?i)property|attribute|lazy|reify")
CONSTRUCTOR = re.compile(r"from_\w+|build|create|default|load|make|new")
DATA = (str, bytes, int, float, list, tuple, dict, set, frozenset, type, types.ModuleType, types.NoneType)
MAX_SEARCHED = 1000  # the objects inside a class attribute that are searched for a decorated function


class Form(enum.Enum):
    """What a decorator has made of a method."""

    FUNCTION = enum.auto()  # also a static method, a partial one, and a wrapper that has `__wrapped__`
    CLASS = enum.auto()
    OBJECT = enum.auto()  # it describes and runs itself, as tool_objects.py says
    UNKNOWN = enum.auto()


class Method(NamedTuple):
    """One method of a class."""

    name: str
    form: Form
    member: object  # what the class holds under the name
    function: Any  # has the parameters and the docstring

    @property
    def looks_like_tool(self) -> bool:
        """Says whether the method is a tool of a class that has no list."""
        if self.form is Form.CLASS and is_constructor(self):
            return False
        is_marked = self.form is Form.OBJECT or self.form is Form.UNKNOWN and hasattr(self.member, "description")
        return is_marked or bool(self.function.__doc__)

    @property
    def waits(self) -> bool:
        return self.form is Form.OBJECT or is_async(self.function) or inspect.iscoroutinefunction(self.member)

    @property
    def bound_keywords(self) -> Collection[str]:
        return self.member.keywords if isinstance(self.member, functools.partialmethod) else ()

    def function_of(self, owner: object) -> Any:
        """Returns `function` without the parameter that gets the object."""
        bound = getattr(owner, self.name)
        if inspect.ismethod(bound) and inspect.isfunction(self.function):
            return types.MethodType(self.function, bound.__self__)
        return self.function if isinstance(self.member, functools.partialmethod) else bound


def is_of_library(kind: type) -> bool:
    return kind.__module__.startswith(LIBRARIES) and not kind.__module__.startswith(PLUGINS)


def methods_of(kind: type) -> dict[str, Method]:
    """Returns the methods of a class in the order of their definitions, those of the base classes first."""
    bases = [base for base in reversed(kind.__mro__) if not is_of_library(base)]
    owners = {name: base for base in bases for name in vars(base)}
    methods = {name: method_of(kind, owner, name) for name, owner in owners.items()}
    return {name: method for name, method in methods.items() if method}


def method_of(kind: type, owner: type, name: str) -> Method | None:
    """Reads an attribute that the base class `owner` defines. It returns None for data and for a property."""
    member = vars(owner)[name]
    inner = member.__func__ if issubclass(type(member), (staticmethod, classmethod)) else member
    if issubclass(type(inner), DATA) or is_property(inner):
        return None
    if is_tool_object(inner):
        return Method(name, Form.OBJECT, member, inner)
    if is_method(inner):
        form = Form.CLASS if isinstance(member, classmethod) else Form.FUNCTION
        return Method(name, form, member, undecorated(getattr(kind, name)))
    if isinstance(member, functools.partialmethod) and is_method(member.func):
        partial = functools.partial(member.func, None, *member.args, **member.keywords)
        partial.__doc__ = member.func.__doc__
        return Method(name, Form.FUNCTION, member, partial)
    function = held_function(inner, f"{owner.__name__}.{name}")
    if function is None:
        return None
    # Only a function with further parameters is surely no property, which Python would evaluate here.
    has_parameters = len(Signature.of(function).names) > 1
    by_keywords = not isinstance(member, functools.singledispatchmethod)
    if has_parameters and by_keywords and is_method(described := getattr(kind, name, None)):
        return Method(name, Form.FUNCTION, member, described)
    may_be_property = hasattr(type(member), "__get__") and not callable(member) and not has_parameters
    return None if may_be_property and not function.__doc__ else Method(name, Form.UNKNOWN, member, function)


def is_property(member: object) -> bool:
    kind = type(member)
    is_named_so = hasattr(kind, "__get__") and any(PROPERTY.search(base.__name__) for base in kind.__mro__)
    return not callable(member) and (is_named_so or hasattr(kind, "__set__"))


def is_documented(kind: type, method: Method) -> bool:
    """Says whether a method is marked as a tool, or has a docstring, or overrides a method with one."""
    overridden = [vars(base).get(method.name) for base in kind.__mro__]
    return method.looks_like_tool or any(inspect.isfunction(one) and one.__doc__ for one in overridden)


def is_constructor(method: Method) -> bool:
    """Says whether a class method makes objects of its class, by its type hint or by a name such as `from_file`."""
    returned = written_hints(method.function).get("return")
    if returned is None:
        return bool(CONSTRUCTOR.fullmatch(method.name))
    own = {"Self", *(base.__name__ for base in method.function.__self__.__mro__)}
    return getattr(returned, "__forward_arg__", str(returned)).rpartition(".")[2].strip("'\"") in own


def undecorated(function: Callable[..., object]) -> Callable[..., object]:
    """Returns the function inside of wrappers that pass on all arguments and lack functools.wraps, or else the function."""
    while inspect.isfunction(function) and not function.__doc__ and not hasattr(function, "__wrapped__"):
        inner = wrapped_by(function)
        if not inspect.isfunction(inner):
            break
        function = inner
    return function


def held_function(holder: object, name: str) -> types.FunctionType | None:
    """Returns the function with a name such as `Shop.buy` that the result of its decorator holds, or None."""
    found, seen = [holder], {id(holder)}
    for one in found:
        if type(one) is types.FunctionType and f".{one.__qualname__}".endswith(f".{name}"):
            return one
        if issubclass(type(one), (type, types.ModuleType, types.FrameType)) or len(found) > MAX_SEARCHED:
            continue
        parts = captured(one) if type(one) is types.FunctionType else gc.get_referents(one)[:MAX_SEARCHED]
        new = {id(part): part for part in parts if id(part) not in seen}
        seen.update(new)
        found += new.values()
    return None


def listed_tools(kind: type, methods: Mapping[str, Method], *, may_be_data: bool) -> list[str] | None:
    """Returns the names in the class attribute `tools`, or None if that is no list of names or of functions.

    With may_be_data, a list without any method is the class's own, as `tools = ["hammer", "saw"]` is in a game.
    """
    listed = inspect.getattr_static(kind, "tools", None)
    if not isinstance(listed, (list, tuple, set, frozenset)):
        return None
    if not all(isinstance(one, str) or callable(one) or is_tool_object(one) for one in listed):
        return None
    by_member = {id(method.member): name for name, method in methods.items()}
    names = [one if isinstance(one, str) else by_member.get(id(one)) or name_of(one) for one in listed]
    names = sorted(names) if isinstance(listed, (set, frozenset)) else list(dict.fromkeys(names))
    unknown = [name for name in names if name not in methods]
    if not unknown or "operation" in methods:  # that method runs the tools that are no methods
        return [name for name in names if name in methods]
    is_misspelt = any(difflib.get_close_matches(name, dir(kind), cutoff=0.75) for name in names)
    if may_be_data and not is_misspelt:
        return None
    raise Unsupported(
        f"{kind.__name__}.tools lists {', '.join(unknown)}, but the class has no such method. List the names of the "
        "methods that the model can call. If the attribute means something else, rename it"
    )


def name_of(tool: object) -> str:
    return str(getattr(tool, "__name__", None) or getattr(tool, "name", type(tool).__name__))


def check_usable(kind: type, method: Method, forms: Collection[Form]) -> None:
    """Refuses a tool that has none of the forms which the caller can run."""
    if method.form not in forms:
        raise Unsupported(
            f"a decorator has turned {kind.__name__}.{method.name} into a {type(method.member).__name__}, which focus "
            "cannot call as a tool. Remove the decorator, or let it return a function with functools.wraps. If the "
            "method is no tool, begin its name with an underscore, or list the tools in the class, as in tools = [...]"
        )
