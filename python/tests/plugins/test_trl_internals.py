"""The private names of TRL and transformers stand in one module, and their loss is noticed at the start."""

import ast
import pathlib
from unittest import mock

import focus_rollouts
from focus_rollouts.plugins import _releases
from focus_rollouts.plugins._trl import internals
from focus_rollouts.plugins._trl.lora import MergedLora
from focus_rollouts.plugins.trl import FocusTrainer
from overrides import removed, unmarked
from trl import AsyncGRPOConfig, GRPOConfig, GRPOTrainer
from trl.generation.vllm_generation import VLLMGeneration
from trl_script import ANSWERS, Counter, ScriptTest, rows_for, short
from trl_servers import generation_at

PACKAGE = pathlib.Path(focus_rollouts.__file__).parent
EXTEND_TRL = [f"plugins/{name}.py" for name in ("trl", "_trl/dealing", "_trl/loss", "_trl/lora", "_trl/internals")]


def foreign_names(file):
    """Yields what a module may read of another library. In a class that extends no trainer, `self` is our own."""
    is_trainer = file in EXTEND_TRL
    for node in ast.walk(ast.parse((PACKAGE / file).read_text())):
        if isinstance(node, ast.Attribute) and (is_trainer or ast.unparse(node.value) != "self"):
            yield node.attr
        elif isinstance(node, ast.FunctionDef) and is_trainer:
            yield node.name
        elif isinstance(node, ast.Constant):
            yield node.value
        elif isinstance(node, ast.ImportFrom) and (node.module or "").startswith("trl."):
            yield "an inner module"


class InternalsTest(ScriptTest):
    def test_where_private_names_are_used(self):
        theirs = self.trainer(GRPOTrainer, short, rows_for(ANSWERS), {}, environment_factory=Counter)
        owners = theirs, theirs.model, theirs.model.config, VLLMGeneration
        private = {name for owner in owners for name in dir(owner) if name.startswith("_") and not name.endswith("__")}
        private = private - set(dir(theirs.model.lm_head)) | {"an inner module"}  # those are torch's
        files = [path.relative_to(PACKAGE).as_posix() for path in PACKAGE.rglob("*.py")]
        files = [file for file in files if not any(other in file for other in ("verl", "skyrl", "slime", "miles"))]
        users = {file: used for file in files if (used := private.intersection(foreign_names(file)))}
        self.assertIn("_tokenizer", users.pop("plugins/_trl/internals.py"))
        self.assertEqual(users, {"_models/_attention.py": {"_attn_implementation", "_supports_sdpa"}})

    def test_a_release_without_a_name_is_refused(self):
        init = GRPOTrainer.__init__

        def without_logs(trainer, *args, **more):
            init(trainer, *args, **more)
            del trainer._logs

        with (
            mock.patch.object(GRPOTrainer, "__init__", without_logs),
            self.assertRaisesRegex(ImportError, "(?s)trl 1.*lacks FocusTrainer._logs.*pip install"),
        ):
            self.trainer(FocusTrainer, short, rows_for(ANSWERS), {})
        with removed(GRPOTrainer, "_compute_loss"), self.assertRaisesRegex(ImportError, "the method _compute_loss"):
            self.trainer(FocusTrainer, short, rows_for(ANSWERS), {})

    def test_each_override_is_checked(self):
        self.assertEqual(unmarked(FocusTrainer) + unmarked(MergedLora), [])

    def test_trl_has_the_names_that_only_a_trainer_with_vllm_needs(self):
        trainer = self.trainer(FocusTrainer, short, rows_for(ANSWERS), {})
        trainer.args.use_vllm, trainer.vllm_generation = True, generation_at("unused")
        for mode in "server", "colocate":
            trainer.args.vllm_mode = mode
            _releases.require(_releases.TRL, *internals._uses_of(trainer))
        del trainer.vllm_generation.llm
        with self.assertRaisesRegex(ImportError, r"lacks \w+\.llm\. Run"):
            _releases.require(_releases.TRL, *internals._uses_of(trainer))

    def test_only_the_main_process_needs_a_client_of_the_server(self):
        trainer = self.trainer(FocusTrainer, short, rows_for(ANSWERS), {})
        trainer.args.use_vllm, trainer.args.vllm_mode, trainer.vllm_generation = True, "server", generation_at("unused")
        del trainer.vllm_generation.vllm_client
        with self.assertRaisesRegex(ImportError, "vllm_client"):
            _releases.require(_releases.TRL, *internals._uses_of(trainer))
        with mock.patch.object(type(trainer.accelerator), "is_main_process", False):
            _releases.require(_releases.TRL, *internals._uses_of(trainer))

    def test_score_centering_is_only_in_another_trainer_of_trl(self):
        self.assertNotIn("score_centering", GRPOConfig.__dataclass_fields__)
        with self.assertRaisesRegex(TypeError, "needs a GRPOConfig.*AsyncGRPOConfig.*score centering"):
            FocusTrainer("unused", short, AsyncGRPOConfig(str(self.dir), use_cpu=True, bf16=False))
