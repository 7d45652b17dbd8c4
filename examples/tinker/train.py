"""Trains the agent of job.yaml through Tinker's API. After a crash, the same command continues the training."""

import argparse
import json
import os
import pathlib

import skyrl_state
import tinker
from focus_rollouts import Job, JobError
from focus_rollouts.plugins.tinker import TinkerPolicy

JOB = pathlib.Path(__file__).with_name("job.yaml")


def main(args: argparse.Namespace) -> None:
    file = args.out / "checkpoint.json"
    saved = json.loads(file.read_text() if file.exists() else "{}")
    step, weights, state = saved.get("step", 0), saved.get("weights"), saved.get("job")
    service = skyrl_state.connect() if args.skyrl else tinker.ServiceClient()
    trainer = trainer_of(service, weights, args)

    def sampler() -> tinker.SamplingClient:
        path = trainer.save_weights_for_sampler(f"step-{step}").result().path
        return service.create_sampling_client(model_path=path).result()

    def stepped() -> tinker.SamplingClient:
        trainer.optim_step(tinker.AdamParams(learning_rate=args.lr)).result()
        return sampler()

    policy = TinkerPolicy(sampler(), window=args.window)
    job = Job(JOB, policy=policy, out=args.out / "run", set=args.set, state=state, max_staleness=args.staleness)
    with policy, job:
        while step < args.steps:
            if step % args.eval_every == 0:
                evaluate(job, step, args.eval_tasks)
            step += 1
            batch = job.batch(args.groups)
            data = policy.data(batch, undo_means=args.skyrl)
            if data:
                trainer.forward_backward(data, args.loss).result()
            # SkyRL's server samples from the weights that it trains, so the optimizer runs inside the update.
            policy.update(job, stepped if data else sampler)
            weights = trainer.save_state(f"step-{step}").result().path
            # Only this file makes a step count. After a crash before it, the step is taken again from the last file.
            write(file, json.dumps({"step": step, "weights": weights, "job": job.state_dict()}))
            reward, staleness = batch.metrics["reward/mean"], batch.metrics["staleness/max"]
            print(f"step {step}  reward {reward:.2f}  staleness {staleness:.0f}", flush=True)
        evaluate(job, step, args.eval_tasks)
        job.pause()  # waits for the replies of rollouts that have run ahead, so that the summary has their tokens
        print(f"{policy.summary()}\nweights: {policy.version}")


def trainer_of(service: tinker.ServiceClient, weights: str | None, args: argparse.Namespace) -> tinker.TrainingClient:
    def create() -> tinker.TrainingClient:
        return service.create_lora_training_client(args.model, args.rank, seed=1, train_unembed=False).result()

    if args.skyrl:
        return skyrl_state.clean_trainer(create, weights)
    return service.create_training_client_from_state_with_optimizer(weights).result() if weights else create()


def evaluate(job: Job, step: int, tasks: int) -> None:
    print(f"step {step}  held out {job.evaluate(count=tasks, rollouts=1)['success']['value']:.2f}", flush=True)


def write(file: pathlib.Path, text: str) -> None:
    """Leaves the old content or the new one, even after a power failure."""
    with open(file.with_suffix(".new"), "w") as new:
        print(text, file=new, flush=True)
        os.fsync(new.fileno())
    os.replace(new.name, file)


def arguments() -> argparse.Namespace:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    p.add_argument("model", help="the base model, as the service names it")
    p.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="changes a key of the job")
    p.add_argument("--out", type=pathlib.Path, default="runs/tinker", help="the folder of this training")
    p.add_argument("--steps", type=int, default=100, help="optimizer steps of the whole training")
    p.add_argument("--groups", type=int, default=8, help="tasks in a step")
    p.add_argument("--staleness", type=int, default=1, help="the most updates from a group's start to its training")
    p.add_argument("--rank", type=int, default=8, help="the rank of LoRA")
    p.add_argument("--lr", type=float, default=1e-4, help="learning rate")
    p.add_argument("--loss", default="importance_sampling", choices=["importance_sampling", "ppo"], help="the loss")
    p.add_argument("--eval-every", type=int, default=10, help="steps between evaluations")
    p.add_argument("--eval-tasks", type=int, default=32, help="held-out tasks in an evaluation")
    p.add_argument("--window", type=int, help="the context length, if the service does not tell it")
    p.add_argument("--skyrl", action="store_true", help="says that the server is SkyRL's: see `focus help tinker`")
    args = p.parse_args()
    if min(args.groups, args.eval_every, args.eval_tasks) < 1:
        p.error("--groups, --eval-every and --eval-tasks must be at least 1")
    return args


if __name__ == "__main__":
    try:
        main(arguments())
    except JobError as error:
        raise SystemExit(error) from None
