"""Prints docs/reference/python.md, from the signatures and docstrings of the Python packages.

`.ci/generate` writes the page. griffe reads the source without importing it, so no trainer is needed.

A line of a docstring that begins with names and a colon, as in "url, key: The address…", becomes an item of a list.
It is an error if a public name or field has no docstring, or if a docstring does not name a parameter. That also holds
for the names that the page leaves to `help()`.
"""

import re
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path

import griffe

ROOT = Path(__file__).resolve().parents[2]
INTRO = """# Python reference

The wheel has two packages. `focus_rollouts` runs jobs, and reads their results. `focus_sandbox` runs code in a sandbox, from within your reward or environment.
The guides on [jobs](../guides/jobs.md) and on [training](../guides/training.md) show them in use.

- Import a name from `focus_rollouts`, unless its section names another module. `Episode`, `Summarize`, `Segments`, `AppendOnly` and `ContextTools` can be imported from both.
- Code that a job loads from a file can import the modules `context`, `search` and `scoring` even if the package is not installed.
- `Row` is the type of a training sequence. An attribute `row`, as in `Episode.row`, is a row of your dataset.
- `help()` also explains what only a trainer calls, such as [the plug-ins](../guides/training.md#verl) for verl, slime and miles.

<!-- Made from the docstrings: .ci/generate -->"""
KEYS = "[Job keys](keys.md) explains each key, with its type and default."

# The names of `from focus_rollouts import …`. The names of MODULES come under their module.
TOPICS = {
    "Jobs": ["play", "Job", "AsyncJob", "Batch", "Group", "Evaluation", "Rollout", "JobError", "NoTasksLeft"],
    "Runs": ["Run", "RunError"],
    "Training sequences and groups": [
        "Row",
        "trainable",
        "info",
        "weighted",
        "old_logprobs",
        "importance",
        "token_versions",
        "whitened",
        "gae",
        "arrays",
        "Sets",
        "pictures",
        "complete",
        "filled",
        "CreditWarning",
    ],
    "Packed groups": ["pack", "Pack", "check_logprobs"],
}
MODULES = [
    f"focus_rollouts.{name}"
    for name in ("context", "search", "scoring", "hf", "trainers", "plugins.trl", "plugins.skyrl", "plugins.tinker")
] + ["focus_sandbox"]
TYPES = [
    "job.Path",
    "job.Rows",
    "job.Settings",
    "run.Table",
    "row.Method",
    "scoring._SearchNode",
    "plugins._workers.Workers",
]
# Only a trainer calls these, or they repeat a method of the class that they extend or wrap.
LEFT_TO_HELP = {
    "AnyOf.fires",
    "AnyOf.check",
    "AnyOf.relieve",
    "PromptTokens.fires",
    "Segments.max_tokens",
    "Segments.branch_points",
    "AsyncJob.batch",
    "AsyncJob.paused",
    "FocusTrainer.train",
    "FocusExp.run",
    "FocusExp.get_generator",
    "FocusExp.get_trainer",
    "main",
}
# The guides have the examples that follow the first paragraph of these modules.
SHOWN_IN_GUIDES = {"context", "search", "scoring", "focus_sandbox"}
NOT_COLUMNS = ["method", "source", "draw"]  # formats.md explains the other fields of Row
NOT_FOR_IMPORT = "focus_rollouts.gradients"
SELF_EVIDENT = {"row", "rows"}  # parameters that their type explains
WIDTH = 100


class Page:
    """Collects the paragraphs of the page, and what the docstrings lack."""

    def __init__(self) -> None:
        self.paragraphs = [INTRO]
        self.problems: list[str] = []
        self.written: set[str] = set()

    def add(self, thing: griffe.Object, title: str, level: int = 3) -> None:
        self.written.add(thing.path)
        paragraphs = self.explanation(thing)
        if title not in LEFT_TO_HELP:
            self.paragraphs += [f"{'#' * level} `{title}`", *paragraphs]
        if isinstance(thing, griffe.Class):
            for name, member in thing.members.items():
                if not name.startswith("_") and not is_field(member):
                    self.add(member, f"{title}.{name}", level + 1)

    def explanation(self, thing: griffe.Object) -> list[str]:
        """Returns the paragraphs about one name, and notes what its docstring lacks."""
        if not thing.docstring:
            self.problems.append(f"{thing.path} has no docstring")
        names = [parameter.name for parameter in parameters(thing)]
        fields = (
            {name: field for name, field in (thing.members | thing.all_members).items() if is_field(field)}
            if isinstance(thing, griffe.Class)
            else {}
        )
        text, meanings = split(thing.docstring.value if thing.docstring else "", {*names, *fields, *assigned(thing)})
        described = {name for key in meanings for name in key}
        for name in names:
            if name not in described | SELF_EVIDENT and not re.search(rf"\b{name}\b", text):
                self.problems.append(f"the docstring of {thing.path} does not name `{name}`")
        code = declaration(thing)
        paragraphs = [] if code == f"class {thing.name}" else [f"```python\n{code}\n```"]
        paragraphs += prose(text)
        if thing.name == "Row":
            paragraphs.append("Besides [the columns](formats.md#samples), a `Row` has these keys:")
            fields = {name: fields[name] for name in NOT_COLUMNS}
        paragraphs.append("\n".join(item(quoted(key), meaning) for key, meaning in meanings.items() if key[0] in names))
        attributes = [item(quoted(key), meaning) for key, meaning in meanings.items() if key[0] not in names]
        if not names:
            others = [field for name, field in fields.items() if name not in described]
            self.problems += [f"{field.path} has no docstring" for field in others if not field_meaning(field)]
            attributes += [field_item(field) for field in others]
        elif attributes:
            paragraphs.append("It has these attributes:")
        paragraphs.append("\n".join(attributes))
        return [paragraph for paragraph in paragraphs if paragraph]

    def rest_of(self, module: griffe.Module, prefix: str) -> None:
        """Adds the public names of a module that the page does not have yet."""
        for name in module.exports or module.members:
            member = module[name]
            public = module.exports or not (name.startswith("_") or member.is_alias)
            target = member.final_target if public and member.is_alias else member
            if public and not target.is_module and target.path not in self.written:
                self.add(target, prefix + name)


def is_field(member: griffe.Object) -> bool:
    return bool(member.is_attribute) and "property" not in member.labels and not member.name.startswith("_")


def assigned(thing: griffe.Object) -> list[str]:
    """Returns the attributes that a class sets. griffe misses those that are assigned as a tuple."""
    return re.findall(r"\bself\.(\w+)", thing.source) if thing.is_class else []


def parameters(thing: griffe.Object) -> list[griffe.Parameter]:
    """Returns those of a function, or of a class's own `__init__`. focus itself builds the dataclasses."""
    function = thing.members.get("__init__") if thing.is_class else thing
    if not isinstance(function, griffe.Function) or not function.lineno:
        return []
    return [parameter for parameter in function.parameters if parameter.name not in ("self", "cls")]


def arguments(thing: griffe.Object) -> Iterator[str]:
    kind = griffe.ParameterKind
    starred = False
    for one in parameters(thing):
        stars = {kind.var_positional: "*", kind.var_keyword: "**"}.get(one.kind, "")
        if one.kind == kind.keyword_only and not starred:
            yield "*"
        starred = starred or one.kind in (kind.keyword_only, kind.var_positional)
        default = "" if one.default is None or stars else f" = {one.default}"
        yield f"{stars}{one.name}: {one.annotation}{default}"


def value(thing: griffe.Attribute) -> object:
    """Returns the value of an attribute. If that is a constant of a private module, it returns the constant's value."""
    if isinstance(thing.value, griffe.ExprAttribute) and str(thing.value).startswith("_"):
        return thing.modules_collection[thing.value.canonical_path].value
    return thing.value


def declaration(thing: griffe.Object) -> str:
    if isinstance(thing, griffe.Attribute):
        return f"{thing.name}: {thing.annotation}" if thing.value is None else f"{thing.name} = {value(thing)}"
    if isinstance(thing, griffe.Class) and not parameters(thing):
        bases = ", ".join(str(base) for base in thing.bases if not str(base).startswith("_") and str(base) != "ABC")
        return f"class {thing.name}({bases})" if bases else f"class {thing.name}"
    begin, end = f"{thing.name}(", ")"
    if isinstance(thing, griffe.Function):
        marks = "".join(f"@{mark.value}\n" for mark in thing.decorators)
        begin, end = f"{marks}{'async ' * ('async' in thing.labels)}def {begin}", f") -> {thing.returns}"
    line = begin + ", ".join(arguments(thing)) + end
    if len(line.splitlines()[-1]) <= WIDTH:
        return line
    return begin + "\n" + "".join(f"    {argument},\n" for argument in arguments(thing)) + end


def split(docstring: str, known: set[str]) -> tuple[str, dict[tuple[str, ...], str]]:
    """Separates the lines that explain parameters or attributes from the rest of a docstring."""
    rest: list[str] = []
    meanings: dict[tuple[str, ...], str] = {}
    last: tuple[str, ...] = ()
    for line in docstring.splitlines():
        head, _, meaning = line.partition(": ")
        names = tuple(head.split(", "))
        if meaning and known.issuperset(names):
            meanings[names] = meaning
            last = names
        elif last and line:
            meanings[last] += " " + line.strip()
        else:
            rest.append(line)
            last = ()
    return "\n".join(rest), meanings


def prose(text: str) -> Iterator[str]:
    """Yields the paragraphs of a docstring as Markdown. An indented paragraph is Python."""
    for paragraph in re.split(r"\n\n+(?=\S)|(?<=[.:])\n\n+", text.strip("\n")):
        if paragraph.startswith("    "):
            yield f"```python\n{textwrap.dedent(paragraph)}\n```"
        elif paragraph:
            text = re.sub(r"docs/(\S+/(\w+\.md))", r"[\2](../\1)", paragraph.replace("\n", " "))
            yield re.sub(r"(keys? of )(`context: (\w+)`)", r"\1[\2](keys.md#context-\3)", text)


def quoted(names: tuple[str, ...]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def item(names: str, meaning: str) -> str:
    return f"- {names}: {meaning}"


def field_meaning(field: griffe.Attribute) -> str:
    """Returns the docstring of a field, or else the comment at the end of its line."""
    return str(field.docstring.value.replace("\n", " ") if field.docstring else field.lines[-1].partition("  # ")[2])


def field_item(field: griffe.Attribute) -> str:
    default = f", default `{field.value}`" if isinstance(field.value, str) else ""  # griffe keeps only literals as text
    return item(f"`{field.name}` (`{field.annotation}`{default})", field_meaning(field))


def public_modules(module: griffe.Module) -> Iterator[griffe.Module]:
    yield module
    for name, inner in sorted(module.members.items()):
        if not inner.is_alias and inner.is_module and not name.startswith("_") and inner.path != NOT_FOR_IMPORT:
            yield from public_modules(inner)


def main() -> None:
    loader = griffe.GriffeLoader(search_paths=[ROOT / "python"], allow_inspection=False)
    package = loader.load("focus_rollouts")
    loader.load("focus_sandbox")
    page = Page()
    for topic, names in TOPICS.items():
        page.paragraphs.append(f"## {topic}")
        for name in names:
            page.add(package[name].final_target, name)
    for path in MODULES:
        module = loader.modules_collection[path]
        about = list(prose(module.docstring.value))
        if module.name in SHOWN_IN_GUIDES:
            about = about[:1]
        page.paragraphs += [f"## `{path}`", *about]
        page.rest_of(module, f"{module.name}." if module.name in ("hf", "trainers") else "")
    page.paragraphs += ["## `focus_rollouts.keys`", *prose(package["keys"].docstring.value), KEYS]
    page.paragraphs.append("## Types in the signatures")
    for name in TYPES:
        page.add(package[name], package[name].name if "._" in name else f"focus_rollouts.{name}")
    text = "\n\n".join(page.paragraphs)
    # The other public names are only checked.
    for module in public_modules(package):
        page.rest_of(module, f"{module.path}.")
    if page.problems:
        sys.exit("\n".join(page.problems))
    print(text)


if __name__ == "__main__":
    main()
