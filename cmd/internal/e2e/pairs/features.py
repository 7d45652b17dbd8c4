"""The features of a job, and a set of jobs in which each pair of their values meets."""

import itertools
import random

Features = dict[str, str]
Pair = frozenset[tuple[str, str]]

# The first value of each feature is the plain one. jobs.py and managers.py turn the values into keys.
VALUES = {
    "env": ["step", "single", "tools", "program", "agents", "step_raises", "step_zero"],
    "context": [
        "append_only",
        "summarize",
        "prefix_summary",
        "keep_recent",
        "context_tools",
        "mask_observations",
        "list",
        "python",
    ],
    "segments": ["no", "steps", "tokens", "stop"],
    "in_place": ["no", "yes", "guided"],
    # The key background_tokens of prefix_summary. With masked, mask_observations comes before it.
    "background": ["no", "yes", "masked"],
    # A subclass in Python stands for summarize or context_tools, and sets the limit of a reply.
    "subclass": ["no", "yes"],
    "no_step": ["no", "yes"],
    "workspace": ["no", "yes"],
    "search": [
        "group",
        "pilot",
        "until_spread",
        "pairs",
        "tree_grpo",
        "treepo",
        "arpo",
        "beam",
        "puct",
        "rewind",
        "until_solved",
        "python",
        "roulette",
    ],
    "credit": ["default", "mistake", "mask", "drop", "soft", "all", "distill", "python", "critic"],
    "think": ["none", "drop", "keep", "open"],
    # With logged, the reward that raises has the weight 0.
    "reward": ["own", "sum", "raises", "logged"],
    "episode": ["no", "verl", "trl", "texts"],
    "stop": ["no", "yes"],
    "limit": ["none", "response", "rollout", "steps", "window"],
    "prefill": ["no", "yes"],
    "start": ["no", "column", "own"],
    "teacher": ["no", "server", "hint"],
    "pictures": ["no", "yes"],
    # With standstill, focus is suspended once, and repeats the rollouts that were under way.
    "outages": ["no", "yes", "standstill"],
    "mix": ["no", "yes", "own_context"],
    "workers": ["no", "yes"],
    "mode": ["run", "train", "resume", "reuse"],
    "value": ["no", "python"],
    # Who sets a variable of the chat template. Such rows also have a tag in their prompt, and their pictures in a folder.
    # They have a large column too, which `column` stores once.
    "rows": ["plain", "column", "source"],
    "seeds": ["yes", "no"],
    # The model repeats itself in some replies, and the job has agent.max_repeated_tokens.
    "loops": ["no", "yes"],
    # With replay, the first continuation of a node takes over its environment.
    "branching": ["default", "replay"],
    # The key env.text.
    "step_text": ["answer", "reply"],
    # With objects, `step` returns message objects and lists of one value, and a class with tools gives their schemas.
    "forms": ["plain", "objects"],
    # The class with tools takes them from the row of its task, or its `schemas` also change after the second move.
    "offers": ["fixed", "by_task", "changing"],
    # With reset, the rows have no prompt: the environment writes it, after tasks.system.
    "opening": ["row", "reset"],
    # With template, the job describes the model's replies in policy.response_template.
    "parser": ["dialect", "template"],
}
PLAIN = {name: values[0] for name, values in VALUES.items()}


def between(left: str, right: str) -> set[Pair]:
    """Returns the pairs of two words such as `env=program,agents` and `prefill=yes`."""
    sides = []
    for word in (left, right):
        name, _, values = word.partition("=")
        sides.append([(name, value) for value in values.split(",")])
    return set(map(frozenset, itertools.product(*sides)))


# focus refuses these pairs before the first rollout. `run.py --refused` fails once one of them plays.
REFUSED = {
    *between("env=program,agents", "context=context_tools"),
    *between("env=program,agents", "segments=steps,tokens,stop"),
    *between("env=program,agents", "workspace=yes"),
    *between("env=program,agents", "search=treepo,arpo,beam,puct,python,roulette"),
    *between("search=roulette", "credit=mistake,all,distill,python"),
    *between("env=program,agents,single", "start=column,own"),
    *between("env=program,agents", "prefill=yes"),
    *between("search=treepo", "segments=no"),
    *between("prefill=yes", "start=column,own"),
    *between("credit=distill", "teacher=no"),
    *between("credit=critic", "search=" + ",".join(VALUES["search"][1:])),
    *between("value=python", "pictures=yes"),
}
BACKGROUND = "background=yes,masked"
OFFERS = "offers=by_task,changing"
# In these pairs one value would do nothing. Without them, it meets the other features in jobs where it acts.
IDLE = {
    *between(
        "segments=steps", "context=summarize,prefix_summary,keep_recent,context_tools,mask_observations,list,python"
    ),
    *between("segments=steps", "env=tools"),
    *between("in_place=yes,guided", "context=append_only,keep_recent,context_tools,mask_observations,python"),
    *between("in_place=guided", "context=prefix_summary"),
    *between(BACKGROUND, "context=append_only,summarize,keep_recent,context_tools,mask_observations,list,python"),
    *between("subclass=yes", "context=append_only,prefix_summary,keep_recent,mask_observations,python"),
    *between("no_step=yes", "context=append_only,context_tools,mask_observations"),
    *between("workspace=yes", "context=append_only,prefix_summary,keep_recent,context_tools,mask_observations,python"),
    # Without segments it never acts inside a reply. A job that the stage repeats has this pair.
    *between("context=python", "segments=no"),
    # A program's folds never cost a step. focus refuses user/manager.py for it, which writes and acts, and the background.
    *between("env=program,agents", "no_step=yes"),
    *between("env=program,agents", "context=python"),
    *between("env=program,agents", BACKGROUND),
    *between("branching=replay", "env=single,program,agents"),
    *between("step_text=reply", "env=single,tools,program,agents"),
    *between("forms=objects", "env=single,program,agents,step_raises,step_zero"),
    *between(OFFERS, "env=step,single,program,agents,step_raises,step_zero"),
    *between(OFFERS, "forms=objects"),
    *between("opening=reset", "env=single,program,agents"),
    # These are parts of a row's prompt, or bring one.
    *between("opening=reset", "prefill=yes"),
    *between("opening=reset", "rows=column,source"),
    *between("opening=reset", "start=column"),
    # The template writes a given reply anew, so the checksum of the game would turn down a success with a cut reply.
    *between("step_text=reply", "start=own"),
    # These follow from the pairs above.
    *between(OFFERS, "segments=steps"),
    *between(OFFERS, "step_text=reply"),
    *between("subclass=yes", "segments=steps"),
    *between("subclass=yes", BACKGROUND),
    *between(BACKGROUND, "segments=steps"),
    *between(BACKGROUND, "workspace=yes"),
    *between(BACKGROUND, "in_place=guided"),
    # focus refuses this pair only beside prefix_summary, and each pair of REFUSED is played with no manager.
    *between(BACKGROUND, "in_place=yes"),
    *between("in_place=yes,guided", "segments=steps"),
    *between("no_step=yes", "segments=steps"),
    *between("workspace=yes", "segments=steps"),
}
LEFT_OUT = REFUSED | IDLE
ACCEPTED = {
    frozenset([(a, x), (b, y)]) for a, b in itertools.combinations(VALUES, 2) for x in VALUES[a] for y in VALUES[b]
} - LEFT_OUT
# Each of these pairs would need a job of its own, and has a close relative. Only `.ci/run all` insists on them.
OPTIONAL = {
    *between("env=program,agents", "search=tree_grpo,until_solved"),
    *between("offers=by_task", "search=" + ",".join(VALUES["search"])),
    *between("offers=by_task", "credit=" + ",".join(VALUES["credit"])),
    *between("search=pilot,until_spread", "context=python"),
    *between("search=until_spread,arpo,until_solved", "credit=python"),
    *between("search=python,roulette", "context=prefix_summary,mask_observations"),
    *between("background=masked", "search=" + ",".join(VALUES["search"])),
    *between("background=masked", "credit=" + ",".join(VALUES["credit"])),
}


def pairs(features: Features) -> set[Pair]:
    return set(map(frozenset, itertools.combinations(features.items(), 2)))


def words(features: Features) -> str:
    """Returns the features as run.py takes them."""
    return " ".join(f"{name}={features[name]}" for name in VALUES if features[name] != PLAIN[name])


def rarity(some: set[Pair]) -> int:
    """Weighs pairs by how seldom a job has them by chance."""
    return sum((len(VALUES[a]) * len(VALUES[b])) ** 2 for (a, _), (b, _) in some)


def completed(begun: Features, missing: set[Pair], rng: random.Random) -> Features | None:
    """Gives each other feature the value that adds most missing pairs. Returns None at a dead end."""
    features = dict(begun)
    others = [name for name in VALUES if name not in begun]
    rng.shuffle(others)
    for name in others:
        gains = {}
        for value in VALUES[name]:
            added = {frozenset([(name, value), chosen]) for chosen in features.items()}
            if not added & LEFT_OUT:
                gains[value] = rarity(added & missing) + rng.random()
        if not gains:
            return None
        features[name] = max(gains, key=gains.__getitem__)
    return features


def covering(seed: int, wanted: set[Pair]) -> list[Features]:
    """Returns jobs that together have each wanted pair."""
    rng = random.Random(seed)
    order = sorted(wanted, key=sorted)
    rng.shuffle(order)
    # Each pair of the two largest features needs a job of its own. Most other pairs fit into those jobs.
    # Programs come first: they allow few searches, whose pairs with each credit they then cover on the way.
    of_programs = between("env=program,agents", "credit=" + ",".join(VALUES["credit"]))
    order.sort(key=lambda pair: (pair not in of_programs, -rarity({pair})))
    missing = set(wanted)
    jobs = []
    for pair in order:
        if pair not in missing:
            continue
        candidates = [job for _ in range(30) if (job := completed(dict(pair), missing, rng))]
        if not candidates:
            raise ValueError(f"found no job with {dict(pair)}; if focus refuses all such jobs, add the pair to REFUSED")
        jobs.append(max(candidates, key=lambda job: rarity(pairs(job) & missing)))
        missing -= pairs(jobs[-1])
    return jobs
