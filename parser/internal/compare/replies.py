"""Makes up replies for a response template, from its own patterns."""

import importlib
import json
import random
import re
from typing import Any

Json = dict[str, Any]
_syntax: Any = importlib.import_module("re._parser")

TYPES: Json = {
    "text": {"type": "string"},
    "count": {"type": "integer"},
    "ratio": {"type": "number"},
    "flag": {"type": "boolean"},
    "items": {"type": "array"},
    "table": {"type": "object"},
    "maybe": {"anyOf": [{"type": "integer"}, {"type": "null"}]},
    "either": {"type": ["string", "integer"], "nullable": True},
    "größe": {},
}
TOOLS = [{"name": name, "parameters": {"type": "object", "properties": TYPES}} for name in ("look_up", "zählen")]
WORDS = [
    *("7", "3.0", "+1_0", "1e3", ".5", "007", "true", "False", "None", "null", "[1, 2]", '{"a": 1}'),
    *("an owl", "天气", "é", "a < b", "x, y: z", '"q"', "it's", "\\n", "f(x)", "🦉"),
    *(" ", "\n", "\n\n", "\t", "\xa0", "\u3000", "\x1c"),
]


class Writer:
    def __init__(self, template: Json, rng: random.Random) -> None:
        self.template, self.rng = template, rng

    def text(self) -> str:
        return "".join(self.rng.choices(WORDS, k=self.rng.choice([1, 1, 1, 2, 4])))

    def value(self) -> Any:
        others = [3, -2.5, 10**15, True, None, [1, "a"], {"b": [None, self.text()]}]
        return self.text() if self.rng.random() < 0.5 else self.rng.choice(others)

    def example(self, pattern: str, groups: Json) -> str:
        """Returns a text that the pattern is likely to match, with these texts for its named groups."""
        tree = _syntax.parse(pattern)
        return self._write(tree, {n: groups[name] for name, n in tree.state.groupdict.items() if name in groups})

    def _write(self, tree: Any, groups: dict[int, str]) -> str:
        out = ""
        for op, arg in tree:
            if op.name == "LITERAL":
                out += chr(arg)
            elif op.name == "SUBPATTERN":
                out += groups[arg[0]] if arg[0] in groups else self._write(arg[3], groups)
            elif op.name == "BRANCH":
                out += self._write(self.rng.choice(arg[1]), groups)
            elif op.name.endswith("_REPEAT"):
                out += "".join(self._write(arg[2], groups) for _ in range(min(arg[1], arg[0] + self.rng.randrange(3))))
            elif op.name == "IN" and "CATEGORY_SPACE" in str(arg) and arg[0][0].name != "NEGATE":
                out += self.rng.choice(" \n\n\u2003")
            elif op.name in ("IN", "ANY", "NOT_LITERAL"):
                out += " "
        return out

    def marker(self, keys: Json, key: str, groups: Json) -> str:
        if key + "_pattern" in keys:
            return self.example(keys[key + "_pattern"], groups)
        given = keys.get(key, "")
        return given if isinstance(given, str) else str(self.rng.choice(given))

    def lax_json(self, value: Any, args: Json) -> str:
        if isinstance(value, dict):
            keys = {key: key if args.get("unquoted_keys") else json.dumps(key) for key in value}
            return "{" + ", ".join(f"{keys[key]}:{self.lax_json(value[key], args)}" for key in value) + "}"
        if isinstance(value, str) and args.get("string_delims"):
            return value.join(args["string_delims"][0])
        return json.dumps(value, ensure_ascii=self.rng.random() < 0.2)

    def call(self, field: Json, name: str) -> str:
        """Returns the text between the markers of a call."""
        arguments = {key: self.value() for key in self.rng.sample(sorted(TYPES), self.rng.randrange(4))}
        kind, args = field["content"], field.get("content_args", {})
        if kind == "python-call-list":
            literals = {key: repr(value).replace("\\x", "\\u00") for key, value in arguments.items() if key.isascii()}
            return "[look_up(" + ", ".join(f"{key}={literal}" for key, literal in literals.items()) + "), ping()]"
        if kind == "json":
            return self.lax_json(_shaped(field, name, arguments), args)
        inner = args.get("value_parser") or {}
        quotes = inner.get("name") == "json" and ("=(?P<value>" in args.get("tag_pattern", "") or not inner.get("args"))
        texts = {
            key: value if isinstance(value, str) and not quotes else self.lax_json(value, inner.get("args", {}))
            for key, value in arguments.items()
        }
        if kind == "kv-lines":
            return "".join(f"{key}: {text}\n" for key, text in texts.items())
        kinds = {key: str(isinstance(value, str)).lower() for key, value in arguments.items()}
        tags = [{"key": key, "value": text, "string": kinds[key]} for key, text in texts.items()]
        return ", ".join(self.example(args["tag_pattern"], groups) for groups in tags)

    def region(self, name: str) -> list[str]:
        field = self.template["fields"][name]
        groups = {"name": self.rng.choice(["look_up", "look_up", "zählen", "other"])}
        body = self.call(field, groups["name"]) if name == "tool_calls" else self.text()
        return [self.marker(field, "open", groups), body, self.marker(field, "close", groups)]

    def reply(self) -> str:
        """Returns a reply. One in four is cut or damaged."""
        rng = self.rng
        names = sorted(self.template["fields"], key=lambda name: {"content": 1, "tool_calls": 2}.get(name, 0))
        pieces = [piece for name in names for _ in range(rng.choice([0, 1, 1, 1, 2])) for piece in self.region(name)]
        if not pieces or rng.random() < 0.75:
            return "".join(pieces)
        at, whole = rng.randrange(len(pieces)), "".join(pieces)
        cut = rng.randint(0, len(whole))
        return rng.choice(
            [
                whole[:cut],
                whole[:cut] + whole[cut + 1 :],
                whole[:cut] + pieces[at] + whole[cut:],
                "".join(pieces[:at] + pieces[at + 1 :]),
                "".join(rng.sample(pieces, len(pieces))),
            ]
        )

    def prompt(self) -> str:
        """Returns a prompt with two anchors. It may open the reasoning, or have an empty block of it."""
        anchors = [self.marker(self.template, "start_anchor", {}) for _ in range(2)]
        fields = self.template["fields"]
        thought = fields.get("reasoning_content") or fields.get("thinking") or {}
        opening = self.marker(thought, "open", {}) if "open" in thought else ""
        lead = self.rng.choice(["", "", opening, opening and opening + self.marker(thought, "close", {})])
        return "Earlier".join(anchors) + lead


def _shaped(field: Json, name: str, arguments: Json) -> Any:
    """Returns the JSON value from which the transform of a field makes this call."""
    function = field.get("transform", {}).get("function", "{content}")
    if isinstance(function, str):
        call = {"name": name, "arguments": arguments}
    elif function["arguments"] == "{content}":
        return arguments
    else:
        keys = [re.findall(r"\w+", function[key])[-1] for key in ("name", "arguments")]
        call = dict(zip(keys, (name, arguments), strict=True))
    return [call, call] if field.get("transform_each") else call
