"""Turns the features of a job into its context managers."""

from features import Features
from server import Json

# The keys of each manager by its kind, in the order of the list.
Managers = dict[str, Json]

SEGMENT_TOKENS = 13
# The first text has two tokens, the second lies within one, and the third ends with the job's stop string.
SEGMENT_STOPS = ["\n\n", "l_ca", "/m>"]
NOTES_TOKENS = 120
BACKGROUND_TOKENS = 200
# The classes of user/extended.py, by the kind from which each derives.
SUBCLASSES = {"summarize": "Notes", "context_tools": "Tools"}


def tool_tokens(f: Features) -> int:
    """Returns about how many tokens of a prompt describe the game's tool and the workspace."""
    return (250 if f["env"] == "tools" else 0) + (800 if f["workspace"] == "yes" else 0)


def tight_window(f: Features) -> int:
    """Returns a window that the longer rollouts, or their requests for notes, just fill."""
    window = {
        "summarize": 1250,
        "list": 1250,
        "prefix_summary": 1700,
        "context_tools": 1550,
        "mask_observations": 480,
    }.get(f["context"], 660)
    return window + (500 if f["env"] == "tools" else 0) + (1300 if f["workspace"] == "yes" else 0)


def compacting(f: Features, window: int, seed: int) -> Managers:
    most = (300 if f["env"] == "agents" else 400) + tool_tokens(f)  # each of two agents has half of the turns
    trigger = {"kind": "prompt_tokens", "max": most}
    step = {"no_step": f["no_step"] == "yes"}
    notes = {"max_reply_tokens": NOTES_TOKENS, "in_place": f["in_place"] == "yes", **step}
    if f["in_place"] == "guided":
        notes["guided"] = True
    if f["background"] != "no":
        notes["background_tokens"] = BACKGROUND_TOKENS
    # Masking makes room at first, and later it does not.
    early = {"kind": "prompt_tokens", "max": most - (50 if f["env"] == "tools" else 100)}
    # Notes before the first reply could reach these limits, and the oracle needs a reply.
    args: Json = {"seed": seed, "asks_at_start": f["limit"] not in ("rollout", "response")}
    # A solution is no start if a sub-agent acts between its turns.
    args |= {
        "delegates": f["start"] == "no" or f["env"] != "tools",
        "begin": "Z" if f["think"] == "none" else "<think>\nZ",
    }
    # The model of the mock server knows a request for notes by its words.
    own_texts = {"summary_template": "So far: {summary}"} if seed % 2 else {}
    if own_texts and f["in_place"] != "yes":
        own_texts |= {"instruction": "You write summaries.", "transcript_template": "{transcript}\n\nWrite the notes."}
    can_spare = f["env"] == "tools" and f["limit"] == "none" and f["mix"] != "yes"
    spared = {"keep_tools": ["move"]} if can_spare and seed % 3 == 0 else {}
    if seed % 8 in (4, 5):
        # The oracle does not know whether a limit leaves room to go on, nor the notes between given turns.
        args |= {"chains": True, "discards": f["limit"] in ("none", "steps") and f["start"] == "no"}
    choices: dict[str, Managers] = {
        "append_only": {},
        "summarize": {"summarize": {"trigger": trigger, **notes}},
        "prefix_summary": {
            "prefix_summary": {"reserve_tokens": window - most - 150, "keep_recent_tokens": 40, **notes, **own_texts}
        },
        "keep_recent": {"keep_recent": {"trigger": trigger, "keep": 2, **step}},
        "context_tools": {"context_tools": {}},
        "mask_observations": {"mask_observations": {"trigger": {"kind": "turns"}, "keep": 1, "batch": 2, **spared}},
        "list": {
            "mask_observations": {"trigger": early, "keep": 1},
            "summarize": {"trigger": early, "keep_turns": 1, "max_folds": 1, **notes},
        },
        "python": {
            "python": {"path": "manager.py", "name": "WithTool" if seed % 2 else "Manager", "args": args, **step}
        },
    }
    if f["background"] == "masked" and f["context"] == "prefix_summary":
        # A masked conversation grows slowly, so its summary is due earlier.
        summary = choices["prefix_summary"]["prefix_summary"] | {"reserve_tokens": window - most + 90}
        return {"mask_observations": {"trigger": {"kind": "turns"}, "keep": 1, "batch": 1}, "prefix_summary": summary}
    if f["context"] == "python" and seed % 4 > 1:
        return with_hooks(f, choices["python"]["python"])
    return choices[f["context"]]


def with_hooks(f: Features, keys: Json) -> Managers:
    """Returns the manager in Python in its other form. A tight window has no room for the tools of a workspace."""
    has_workspace = f["limit"] != "window"
    hooked = {"python": keys | {"path": "hooked.py", "args": keys["args"] | {"has_workspace": has_workspace}}}
    return {"workspace": {}, **hooked} if has_workspace else hooked


def chosen(f: Features, window: int, seed: int) -> Managers:
    found: Managers = {}
    if f["segments"] != "no":
        found["segments"] = {"tokens": SEGMENT_TOKENS}
    if f["segments"] == "stop":
        found["segments"]["stop"] = SEGMENT_STOPS
    if f["workspace"] == "yes":
        found["workspace"] = {}
    found |= compacting(f, window, seed)
    if f["segments"] == "tokens" and segments_are_steps(found, f["env"]):
        found["segments"]["no_step"] = True
    return found


def other() -> Managers:
    """Returns the managers of a job whose first source has its own. They show in each reply."""
    return {"segments": {"tokens": SEGMENT_TOKENS - 2, "no_step": True}}


def segments_are_steps(managers: Managers, env: str) -> bool:
    """Says whether the limits of the agent count segments, and not whole replies."""
    return list(managers) == ["segments"] and list(managers["segments"]) == ["tokens"] and env == "single"


def offer_tools(managers: Managers) -> bool:
    return (
        bool(managers.keys() & {"context_tools", "workspace"}) or managers.get("python", {}).get("name") == "WithTool"
    )


def section(f: Features, managers: Managers, reply_tokens: int | None = None) -> Json | list[Json]:
    """Returns the value of the key `context`. A subclass of Summarize gets `reply_tokens` as its `max_tokens`."""
    sections = [{"kind": kind, **keys} for kind, keys in managers.items()]
    for at, (kind, keys) in enumerate(managers.items()):
        if f["subclass"] == "yes" and kind in SUBCLASSES:
            args = keys | {"reply_tokens": reply_tokens} if kind == "summarize" else keys
            sections[at] = {"kind": "python", "path": "extended.py", "name": SUBCLASSES[kind], "args": args}
    return sections[0] if len(sections) == 1 else sections
