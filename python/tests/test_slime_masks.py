"""Top-p under slime needs an SGLang that returns sampling masks."""

import dataclasses
import sys
import types
import unittest
from unittest import mock

from focus_rollouts.plugins._slime.masks import mask_problems


class SlimeMasksTest(unittest.TestCase):
    def refuses(self, field: str, top_p: float = 0.9, engines: list[str] | None = None) -> bool:
        """field: what a request of the installed SGLang has, or "" if there is no SGLang."""
        module = None
        if field:
            module = types.SimpleNamespace(GenerateReqInput=dataclasses.make_dataclass("GenerateReqInput", [field]))
        args = types.SimpleNamespace(rollout_top_p=top_p, rollout_external_engine_addrs=engines)
        with mock.patch.dict(sys.modules, {"sglang.srt.managers.io_struct": module}):
            return any(mask_problems(args).values())

    def test_only_an_sglang_without_masks_is_refused(self) -> None:
        self.assertTrue(self.refuses("return_logprob"))
        self.assertFalse(self.refuses("return_sampling_mask"))
        self.assertFalse(self.refuses(""))

    def test_the_advice_works(self) -> None:
        self.assertFalse(self.refuses("return_logprob", top_p=1))

    def test_external_engines_can_have_another_release(self) -> None:
        self.assertFalse(self.refuses("return_logprob", engines=["127.0.0.1:1"]))
