"""Computes the prompts of a batch. The tokens that several share, or that an earlier turn has read, are computed only once."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np

from . import devices, stems
from .cache import BatchCache
from .pasts import Match, Pasts, used_up
from .sharing import is_recurrent
from .stems import Ids

if TYPE_CHECKING:
    from peft import PeftModel
    from transformers import PreTrainedModel

_PASS_TOKENS = 16384  # A forward pass over several rows has at most so many new tokens, which bounds its activations.
_PADDING = 0.1  # Rows share a pass if their padding is at most this share of their tokens, plus the cost of a pass.


class Prefixes:
    """Adds pasts to a store. The model must be one for which `can_share` is true."""

    def __init__(self, model: PreTrainedModel | PeftModel, pasts: Pasts) -> None:
        self._model = model
        self._pasts = pasts
        self._choose = _unpadded_pass if is_recurrent(model) else _padded_pass

    def take(self, rows: Sequence[Ids]) -> list[Match]:
        """Returns a past for all ids of each row. Those that end with a row leave the store."""
        for stage in self._stages(stems.distinct(rows)):
            while self._extend(stage):
                pass
        matches = self._pasts.matches(rows)
        self._pasts.remove(used_up(matches))
        return matches

    def _stages(self, rows: Sequence[Ids]) -> list[list[Ids]]:
        """Returns the stages of `stems.stages` for the parts of the rows that are not known."""
        numbers: dict[bytes, int] = {}
        rests = []
        for row, (_, length) in zip(rows, self._pasts.matches(rows), strict=True):
            # One id stands for the known part, so that only rows with the same known part share a stem.
            number = numbers.setdefault(row[:length].tobytes(), len(numbers))
            rests.append(np.insert(row[length:], 0, number))
        known = [np.frombuffer(text, np.int32) for text in numbers]
        stages = stems.stages(stems.distinct(rests))
        return [[np.concatenate([known[rest[0]], rest[1:]]) for rest in stage] for stage in stages]

    def _extend(self, rows: Sequence[Ids]) -> bool:
        """Runs one forward pass over some of the ids that the store lacks. Returns False if it lacks none."""
        matches = self._pasts.matches(rows)
        starts = [length for _, length in matches]
        missing = {place: len(row) - starts[place] for place, row in enumerate(rows) if len(row) > starts[place]}
        if not missing:
            return False
        places, room = self._choose(missing)
        places = places[: max(1, _PASS_TOKENS // room)]
        chosen = [matches[place] for place in places]
        self._pasts.remove(used_up(chosen) - {past for place, (past, _) in enumerate(matches) if place not in places})
        matches.clear()
        self._compute([rows[place][: starts[place] + room] for place in places], chosen, room)
        return True

    def _compute(self, rows: Sequence[Ids], matches: list[Match], room: int) -> None:
        inputs = np.zeros((2, len(rows), room), np.int64)
        for place, row in enumerate(rows):
            start = matches[place][1]
            inputs[:, place, : len(row) - start] = row[start:], np.arange(start, len(row))
        cache = BatchCache(self._model, matches, room)
        cache.forward(*devices.sent(inputs, self._model.device))
        self._pasts.add(cache.dissolved(dict(enumerate(rows))))


def _padded_pass(missing: dict[int, int]) -> tuple[list[int], int]:
    """Chooses the row that lacks the most tokens, and those that lack nearly as many. Returns them and that number."""
    places = sorted(missing, key=missing.__getitem__, reverse=True)
    room = missing[places[0]]
    tokens = np.cumsum([missing[place] for place in places])
    fits = room * np.arange(1, len(places) + 1) <= (1 + _PADDING) * tokens + stems.PASS
    return places[: np.flatnonzero(fits)[-1] + 1], room


def _unpadded_pass(missing: dict[int, int]) -> tuple[list[int], int]:
    """Chooses rows and a number of tokens that they all lack, because padding would change a recurrent state.

    Each pass at least halves the most that a row lacks, so few passes are needed.
    """
    most = max(missing.values())
    places = [place for place, count in missing.items() if 2 * count > most]
    return places, min(missing[place] for place in places)
