"""Follows the manager in Python through a rollout. Each prompt must have just what its plans have left."""

import re
from dataclasses import dataclass, replace

import check_context
import check_questions
import tokens
from findings import Findings
from jobs import Job
from rollouts import FINAL_REQUEST, NO_STEPS, Reply, Rollout, Turn, tool_changes
from user import game, plans

CALL = re.compile(r"<tool_call>\n.*}}\n</tool_call>")


@dataclass(frozen=True)
class Message:
    # A role of "" stands for an answer of focus or of the game.
    role: str
    text: str
    # The oracle knows only a part of the text.
    partial: bool = False

    def fits(self, role: str, text: str) -> bool:
        if role != (self.role or role):
            return False
        if role == "assistant" and not tokens.reasoning(text):  # the template can drop reasoning
            return (tokens.answer(text), CALL.findall(text)) == (tokens.answer(self.text), CALL.findall(self.text))
        return self.text in text if self.partial else self.text == text

    def edited(self) -> "Message":
        if self.role == "assistant":
            return Message(self.role, plans.EDITED.strip() + "".join(CALL.findall(self.text)))
        return self if self.partial else replace(self, text=self.text + plans.EDITED)


def messages_of(prompt: str) -> list[tuple[str, str]]:
    """Returns roles and texts, without the tools, the pictures and the manager's random digit."""
    found = re.findall(r"(?s)<\|im_start\|>(\w+)\n(.*?)<\|im_end\|>", prompt)
    return [(role, re.sub(r" #\d$", "", tokens.without_special(text))) for role, text in found if role != "system"]


class Branch:
    def __init__(self, found: Findings, job: Job, rollout: Rollout) -> None:
        self.found = found
        self.job = job
        self.rollout = rollout
        self.keys = rollout.managers["python"]
        self.trail = self.keys["args"]["seed"]
        self.messages = [Message("user", "Play", partial=True)]
        # What the model sees of its open reply.
        self.open = ""
        self.replies = 0
        self.changes = 0
        self.paid_steps = 0
        # The turns that are still to come.
        self.turns = list(rollout.turns)
        # The last turn of the task, until the conversation changes.
        self.live: Turn | None = None

    def follow(self) -> None:
        for reply in self.rollout.task_replies:
            self.compact(given=not reply.turns)
            if reply.asked_to_finish:
                self.messages.append(Message("user", FINAL_REQUEST))
            for turn in reply.turns:
                if self.open:
                    self.compact()
                self.sample(turn)
            if not reply.abandoned:
                self.finish(reply)
        if self.turns:  # a limit has ended the rollout after some notes
            self.compact()
        self.found.equal("notes that nobody asked for", len(self.turns), 0)

    def last_turns(self, count: int) -> int:
        """Returns where they begin."""
        starts = [i for i, message in enumerate(self.messages) if message.role == "assistant"]
        return min(starts[-count:], default=len(self.messages))

    def check_prompt(self, check: str, turn: Turn, want: list[Message]) -> None:
        got = messages_of(turn.prompt)
        found = self.found.at(f"turn {turn.info['turn']}")
        found.need(check, len(got) == len(want), f"has {len(got)} messages, not {len(want)}")
        last_request = max(i for i, (role, _) in enumerate(got) if role == "user")
        for i, (message, (role, text)) in enumerate(zip(want, got)):
            found.need(check, message.fits(role, text), f"has {role} {text!r}, not {message}")
            if i > last_request and role == "assistant":
                found.equal("reasoning of a kept reply", tokens.reasoning(text), tokens.reasoning(message.text))

    def sample(self, turn: Turn) -> None:
        self.found.need("notes that nobody asked for", self.turns[0] is turn)
        del self.turns[: self.turns.index(turn) + 1]
        self.check_prompt("conversation of the manager", turn, self.messages)
        if self.open:
            self.found.equal("open reply", turn.shown, self.open + turn.sampled)
        self.found.equal("changes of the manager", turn.context_version, self.changes)
        self.check_row_goes_on(turn)
        self.open = turn.shown
        self.live = turn

    def check_row_goes_on(self, turn: Turn) -> None:
        """Questions in rows of their own end no row of the task."""
        before = self.live
        if not before or (before.row is not turn.row and before.info is not before.row["info"]["turns"][-1]):
            return  # a change or a question in place has ended it
        if turn.row["token_ids"][: before.span.stop] == before.row["token_ids"][: before.span.stop]:
            self.found.need("a side question ends the row", turn.row is before.row)
            between = self.rollout.turns[self.rollout.turns.index(before) + 1 : self.rollout.turns.index(turn)]
            self.found.met["trained side questions"] += any(not question.untrained for question in between)

    def finish(self, reply: Reply) -> None:
        self.messages.append(Message("assistant", (self.open or reply.text).removesuffix(tokens.END)))
        self.open = ""
        pinned = re.search(r'"word": "(\w+)"}}\n</tool_call>', reply.text)
        answer = (
            self.pin(pinned[1])
            if pinned and reply.ended and not reply.asked_to_finish
            else Message("", reply.observation or "", partial=not reply.observation)
        )
        self.messages.append(answer)
        self.replies += 1

    def pin(self, word: str) -> Message:
        trail = plans.extended(self.trail, word)
        if plans.asks(word):
            asked, report = self.delegate(plans.request(trail) + plans.ORDER_OF_TOOL, train=plans.trains(word))
            if not asked:
                return Message("tool", "no room", partial=True)
            trail = plans.extended(trail, report)
            self.found.met["questions of a tool"] += 1
        if plans.refuses(word):
            self.found.met["refusals of a tool in Python"] += 1
            return Message("tool", plans.REFUSAL, partial=True)
        self.trail = trail
        if plans.cuts(word) and self.last_turns(2) > 1:
            self.change([self.messages[0], *self.messages[self.last_turns(2) :]])
            self.found.met["cuts by a tool in Python"] += 1
        return Message("tool", f"Pinned {self.trail:08x}.")

    def change(self, messages: list[Message]) -> None:
        self.messages = messages
        self.changes += 1
        self.live = None

    def next_plan(self) -> plans.Plan:
        last = self.messages[self.last_turns(1) :]
        letters = plans.first_letters(tokens.answer(last[0].text)) if last else ""
        open_text = self.open.removeprefix("<think>\n") if self.job.features["think"] == "open" else self.open
        self.trail = plans.extended(
            self.trail, self.rollout.last["task_id"].split("/")[-1], self.replies, letters, open_text
        )
        return plans.plan(
            self.trail,
            inside=bool(self.open),
            may_ask=bool(self.keys["args"]["asks_at_start"] or self.replies or self.open),
            may_delegate=self.keys["args"]["delegates"] and self.replies > 0,
        )

    def compact(self, *, given: bool = False) -> None:
        """Follows the calls before one request. The notes before a given reply are in no row."""
        most_steps = self.paid_steps + 1
        is_asked_for = False
        while self.call(given=given, is_asked_for=is_asked_for):
            self.paid_steps = min(self.paid_steps, most_steps)
            self.found.met["calls that a manager has asked for"] += 1
            is_asked_for = True
        self.paid_steps = min(self.paid_steps, most_steps)

    def call(self, *, given: bool, is_asked_for: bool) -> bool:
        """Follows one call, and says whether another comes next."""
        if text := plans.appended(self.open):
            self.open += text
            self.change(self.messages)
            self.found.met["texts appended to a reply"] += 1
            return False
        text, replaced = plans.written(self.open)
        if text:
            self.open = self.open.removesuffix(replaced) + text
            self.found.met["texts written into a reply"] += 1
            return False
        trail_before = self.trail
        plan = self.next_plan()
        asked, notes = ([], "") if given else self.take_notes(plan)
        if asked:
            asked[-1].ends_fold = True
        if self.keys["args"].get("discards") and plan.form == "chain" and plans.are_unusable(notes) and "left" in notes:
            self.trail = trail_before
            self.found.need("discarded notes are rejected", asked[-1].info["fold"].get("issue"))
            self.found.met["discarded notes"] += 1
            earlier = self.rollout.turns[: self.rollout.turns.index(asked[0])]
            if all(turn.fold for turn in earlier):
                self.found.met["calls that are repeated before the first reply"] += 1
                return self.call(given=given, is_asked_for=is_asked_for)
            return is_asked_for
        self.paid_steps += bool(plan.questions) and self.costs_step()
        self.found.met["calls between given turns"] += given
        if plan.change == "none":
            self.found.met["questions before None"] += plan.questions
            return False
        at = self.last_turns(1)
        changed = None
        if plan.change == "cut":
            changed = [
                self.messages[0],
                Message("user", f"{plans.heading(self.trail, self.changes)} {notes}", given),
                *self.messages[at:],
            ]
        if plan.change == "edit" and self.replies:
            changed = [message.edited() if at <= i < at + 2 else message for i, message in enumerate(self.messages)]
            self.found.met["edited replies"] += 1
        if plan.hides and plans.LETTERS.search(self.open):
            self.open = plans.LETTERS.sub(lambda letters: f"~{len(letters[0])}", self.open, 1)
            changed = changed or self.messages
            self.found.met["rewrites of an open reply"] += 1
        if is_asked_for and plan.questions:
            changed = changed or self.messages
        if not changed or (not given and len(asked) < plan.questions):
            return False
        self.change(changed)
        for turn in asked:
            turn.accepted = True
        return "chains" in self.keys["args"] and plan.change == "cut" and plans.calls_again(self.trail)

    def costs_step(self) -> bool:
        """Questions are free if no reply that can score would follow otherwise."""
        final_answer = self.rollout.env == "single" and not self.open
        left: int = self.rollout.limits["max_steps"] - self.replies - self.paid_steps
        return not self.keys["no_step"] and left + final_answer > 1

    def take_notes(self, plan: plans.Plan) -> tuple[list[Turn], str]:
        if plan.form == "delegate":
            return self.delegate(plans.request(self.trail) + plans.ORDER, train=plan.train)
        asked = self.gather(plan) if plan.form == "gather" else self.ask(plan)
        return asked, tokens.answer(asked[-1].text) + tokens.cut_call(asked[-1].text) if asked else ""

    def next_question(self, request: str, *, train: bool) -> Turn | None:
        """Takes the next turn if it answers the request. Only a limit can prevent that."""
        if not self.turns or request not in self.turns[0].prompt:
            self.found.need("question without its turn", self.job.limits_tokens, request)
            return None
        turn = self.turns.pop(0)
        turn.untrained = not train
        turn.accepted = False
        self.found.equal("row of a question", turn.row["kind"], "fold")
        return turn

    def gather(self, plan: plans.Plan) -> list[Turn]:
        """The turns stand in the order of the questions, and neither sees the other."""
        asked = self.ask(replace(plan, questions=1))
        request = plans.request(self.trail) + plans.SHORT
        turn = self.next_question(request, train=plan.train)
        if not turn:
            return asked
        before = self.messages if plan.live else []
        self.check_prompt("question of the manager", turn, [*before, Message("user", request)])
        check_questions.check_short(self.found, self.keys["args"]["begin"], turn.text, turn.sampled)
        self.found.need("seeds of questions", all(first.info["seed"] != turn.info["seed"] for first in asked))
        self.found.met["gathered questions"] += 1
        return [*asked, turn]

    def delegate(self, request: str, *, train: bool) -> tuple[list[Turn], str]:
        """Follows a sub-agent. Returns its turns, and what the manager makes of its reply."""
        conversation = [Message("user", request)]
        asked: list[Turn] = []
        results: list[str] = []
        while turn := self.next_question(request, train=train):
            if len(asked) == plans.SUB_STEPS:
                conversation.append(Message("user", FINAL_REQUEST))
                self.found.met["sub-agents without steps"] += 1
            self.check_prompt("conversation of a sub-agent", turn, conversation)
            tools = re.findall(r'"name": "(\w+)"', turn.prompt.partition(tokens.END)[0])
            self.found.equal("tools of a sub-agent", tools, ["move" if self.rollout.env == "tools" else "turn_round"])
            if asked and turn.prompt.startswith(asked[-1].prompt + tokens.REPLY + asked[-1].text):
                self.found.need("row of a sub-agent", turn.row is asked[-1].row)
            asked.append(turn)
            if not turn.wants_result:
                return asked, plans.report(tokens.answer(turn.text), results)
            conversation.append(Message("assistant", turn.text.removesuffix(tokens.END)))
            if result := self.result_of(turn):
                results.append(result)
            conversation.append(Message("tool", result) if result else Message("", "", partial=True))
        return asked, plans.report("", results)

    def result_of(self, turn: Turn) -> str | None:
        """Returns None if the call of a sub-agent cannot run."""
        if turn.is_late:
            self.found.equal(
                "steps before a late call", self.replies + self.paid_steps, self.rollout.limits["max_steps"]
            )
            self.found.met["calls of sub-agents after the last step"] += 1
            return NO_STEPS if turn.ended and CALL.search(turn.text) else None
        if turn.acts:
            self.found.met["moves of sub-agents"] += 1
            return next(reply.observation for reply in self.rollout.replies if turn in reply.turns)
        self.found.met["functions of sub-agents"] += 1
        word = re.search(r'"word": "(\w+)"', turn.text)
        return word[1][::-1] if word and turn.ended else None

    def ask(self, plan: plans.Plan) -> list[Turn]:
        """Returns the turns of the questions. A limit can leave no room for some."""
        conversation = list(self.messages) if plan.live else []
        before = self.live if plan.live and not self.open else None
        asked = []
        for _ in range(plan.questions):
            if not self.turns or not self.found.need("question without its turn", self.turns[0].fold):
                break
            turn = self.turns.pop(0)
            turn.untrained = not plan.train
            turn.accepted = False
            conversation.append(Message("user", plans.request(self.trail)))
            self.check_prompt("question of the manager", turn, conversation)
            self.check_place(plan, before, turn)
            asked.append(turn)
            # The manager quotes the notes without their calls, and then they are another message.
            before = None if CALL.search(turn.text) else turn
            conversation.append(
                Message("assistant", turn.text.removesuffix(tokens.END) if before else tokens.answer(turn.text))
            )
        return asked

    def check_place(self, plan: plans.Plan, before: Turn | None, turn: Turn) -> None:
        """before is the turn from which the question goes on."""
        found = self.found
        if plan.live and turn.prompt.count("Write the notes") == 1:
            tools = next((other for other in self.rollout.turns if not other.fold), turn).header
            if self.job.features["offers"] == "changing":
                tools = re.sub(game.DESCRIPTION, lambda text: f"{text[0][:-1]}{tool_changes(turn.row)}", tools)
            found.equal("tools of a question", turn.header, tools)
            if before and before.header != tools:
                before = None  # the old ids show another tool
        if not plan.live:
            found.need("tools of a question", "Tools:" not in turn.prompt)
        if before:
            found.need(
                "question continues the ids", turn.prompt.startswith(before.prompt + tokens.REPLY + before.shown)
            )
        if not before or not plan.train:
            found.equal("row of a question", turn.row["kind"], "fold")
        elif self.job.features["limit"] != "response":
            found.need("row of a question", turn.row is before.row)
        found.met["questions in place"] += turn.row["kind"] == "task"
        found.met["questions in a conversation of their own"] += not plan.live
        found.met["questions inside a reply"] += bool(self.open)
        found.met["untrained questions"] += not plan.train


def check_rollout(found: Findings, job: Job, rollout: Rollout) -> None:
    """Also marks the notes that are untrained or not accepted."""
    branch = Branch(found, job, rollout)
    branch.follow()
    for turn in rollout.turns:
        if turn.untrained:
            found.need("untrained notes are valid", not turn.row["valid"])
    check_context.check_steps(found, job, rollout, branch.paid_steps)
