// Package agent plays rollouts: it sends prompts to a policy and the policy's
// actions to an environment.
//
// One rollout:
//
//	a, err := agent.New(agent.Config{Policy: pol, Env: e, MaxSteps: 8})
//	if err != nil {
//		return err
//	}
//	s, err := a.Start(ctx, task, "0")
//	if err == nil {
//		s, err = a.Run(ctx, s)
//	}
//	reward, scored := s.Reward()
//
// [Agent.Advance] makes one step of it. [Agent.Play] also continues a checkpoint on a new branch, as a search needs.
//
// All rollouts share one agent. The state of a rollout is a rollout.State value, and any state can be stepped again.
//
// # The loop
//
// One function shows a whole turn (turn.go): prompt, sample, parse, act, record.
//
// Before each request, the agent computes a budget from the state (budget.go). A pure function says what comes next
// (next.go), and a step carries that out (step.go). The first line that holds decides:
//
//	   state                                          what comes next
//	1  no step is left, and FinalAnswer is off        end as max_steps
//	2  MaxRolloutTokens is used up                    end as max_tokens
//	3  the context is tight or full                   fold, if a manager may
//	4  the trigger of a manager fires                 fold, if it may
//	5  the training sequence is full                  end as max_tokens
//	6  the window is full, right after a rewrite      end as fold_stuck
//	7  the window is full                             end as context_full
//	8  a reply is open                                continue it
//	9  no step is left                                ask for the final answer, which ends the rollout
//	10 otherwise                                      sample a reply
//
// [Agent.Step] leaves out lines 1 and 9, so its caller must limit the steps.
//
// The budget:
//
//   - A whole reply costs one step, and so does a fold. Segments and the final answer cost none.
//   - A manager is free if its folds need no step; see [contexts.WithoutStep] and [contexts.Abilities].
//   - A reply may have the least of MaxTokens and of what the rollout, the training sequence (MaxResponseTokens) and
//     the window have left. Without MaxTokens, only the others count. The environment also gets a reply that one of
//     them has cut.
//   - Of each limit, a reply needs the lesser of MaxTokens and an eighth. The context is tight if the window or the
//     training sequence has less than that left, and full if one of them has nothing left.
//   - Notes are cut so that a reply has its need of MaxRolloutTokens, or half of the remaining tokens if that is less.
//
// When a manager may fold:
//
//   - Between two requests each manager acts at most once, in the order of the list. One that declines costs nothing.
//   - One that sets [contexts.Result].Again is called next, unless line 1 or 2 holds. Those calls share one step.
//   - The built-in managers fold a tight context. One without [contexts.Abilities].WhenTight waits until it is full.
//   - A reply that the environment can score must follow. So a fold takes the last step only if FinalAnswer is on,
//     and the environment reads that answer. Otherwise only a tight context is folded there, and that costs no step.
//   - When no step is left, only the trigger of a free manager counts. A tight context is still folded.
//   - In the second half of MaxRolloutTokens, a summary whose notes could be cut waits until the context is full.
//   - A tight window is folded again only when half of the room that this manager left last time is used.
//   - Inside a reply, only the trigger of a manager with [contexts.Abilities].InReply counts. The reply keeps its step.
//   - A manager can choose a fold early, as a [contexts.Plan] (plan.go). Run and Play then send its request in the
//     background (prefetch.go). The other methods send it when the fold is due, with the same result.
//
// testdata/next has examples. [contexts.Segments] names the one case in which segments cost steps.
//
// # Invariants
//
//  1. A step appends at most one task turn. The log has every sampled id, except those after the id
//     that completes a stop string, and a token of pictures, at which the rollout ends. It lacks the notes of a plan
//     that was not used.
//  2. A mistake of the model is an observation, is counted, and is never an
//     error.
//  3. An error of Step means that the infrastructure failed. The state that was
//     passed in is still valid, except for its workspace.
//  4. When the agent ends a rollout (no steps or tokens left, window full, too
//     many invalid replies), it asks the environment for the score.
//  5. A rollout that ends before its first turn counts as failed.
//  6. Every request has its own seed, which is derived from run seed, task,
//     branch and turn. A retry of the same turn draws the same ids.
//  7. The parser reads a whole reply: its prefill, its segments and what a manager or a search has written into it.
//     Only sampled ids are trained. Written text costs no step, and joins the rollout with the turn that reads it.
//  8. A checkpoint does not change when other rollouts continue from it, or when
//     a branch fails. A session that is rebuilt by replay gives the recorded
//     observations, or the branch fails. In a job, one continuation takes over the live session instead (handover.go).
//  9. [New] refuses parts that cannot work together.
//  10. Given turns have the ids that the loop would have built from the same replies.
//     They spend steps and context, and are not in the log. Nor are the folds between them.
//  11. A question of a manager is a short rollout of the same loop, within the budget of the one that it folds. Its
//     turns have the tag fold. Those that have called the tools of the task keep their transitions, so they are
//     scored and replayed as the others are.
//
// The agent does not retry, schedule or write files; [focus/agent/batch.Job] does.
package agent
