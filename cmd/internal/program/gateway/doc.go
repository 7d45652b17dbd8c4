// Package gateway lets an unchanged agent program play a rollout. It answers Chat Completions, Completions, Messages
// and Responses from the job's policy, by token ids, and records each reply as a turn. Package wire has the formats.
//
// A program sends its whole history with each request. A session keeps all histories as a forest of
// messages, with one root for each list of tools, and finds the model's earlier replies in them.
//
// A turn is one request with its reply. Its anchor is the earlier turn whose token ids its prompt continues. A row is
// a chain of such turns, and becomes one training sequence. A fold is a turn that compacts a conversation. Where a
// comment says "ids" alone, it means token ids.
//
// # The parts of a session
//
// A [Session] reads and answers HTTP requests (session.go, handle.go). Its parts decide, and none of them knows the
// session that it belongs to. These parts are safe for concurrent use:
//
//   - scheduler (scheduler.go, admit.go, generate.go) gives each request for the trained policy its turns, and runs
//     their generations. It also knows which of them the program has given up (abandoned.go).
//   - otherCalls (others.go, otheranswer.go) serves the models that are not the trained policy. Its untrainedPolicy
//     (untrained.go) serves the policy without training.
//   - lifecycle (lifecycle.go) knows whether the session still runs, and which failure, limit or refusal has ended it.
//   - pictureChecker (picturechecker.go) finds out whether the policy can show the pictures of a request.
//   - gate (gate.go) lets the handlers in, and waits for them at the end.
//   - counter (counter.go) and waitTime (waiting.go) hold the counts of the rollout, and its time of waiting for models.
//
// The scheduler has six parts. Four of them must change in one step when a request is admitted or a reply arrives, so
// the scheduler's lock guards them together:
//
//   - forest (forest.go, match.go, history.go) holds the messages and the turns, and finds earlier replies in a request.
//   - budget (budget.go) holds the limits of turns and tokens.
//   - replayer (replay.go, likeness.go, otherreplay.go) answers a branch with the parent's replies.
//   - reservations (reservations.go) holds the place of each conversation in the cache of a server.
//
// The other two work outside that lock, because they take long: sampler (sampler.go, logprobs.go) asks the policy, and
// workspaceRecorder (workspace.go) records or checks the program's files.
//
// Locks are taken in this order: otherCalls, scheduler, lifecycle, and last counter or waitTime.
//
// With a context manager, the model sees a view of each history (view.go). The scheduler makes it before a reply
// (viewsteps.go) or a count of tokens (viewcount.go), with the agent's own loop (folder.go). viewlog.go stores its folds.
//
// When the session has ended, rolloutBuilder (finish.go) builds the rollout: fold.go finds the folds, unused.go the
// replies that are not trained, steps.go the agents without history, mainchoice.go and agents.go the conversation that
// rewards read, branch.go the branch points, rows.go the rows, and episode.go the order of time.
//
// # The model
//
// A [Model] (model.go) is shared by the sessions of a job. It knows the chat template, the tokenizer and the parser:
//
//   - prompt.go renders a prompt, and refusal.go words the error if that fails.
//   - compare.go, thinktext.go, edit.go and stop.go judge a reply that the program sends back.
//   - shape.go, schema.go, opening.go, prefill.go and calls.go give a reply the form that its request asks for.
//   - choices.go and plain.go serve requests for several replies, and prompts without a chat template.
//   - models.go says what model names mean, and pictures.go whether the policy takes pictures.
//
// # Invariants
//
//  1. The ids that are sent are the ids that are stored, whatever the matching decides. A wrong match can
//     only give a context that the program did not ask for, or one more row.
//  2. A reply that comes back keeps its ids if it is the same, or differs only in missing reasoning, its
//     reasoning as <think> text, outer blanks or the spelling of JSON. A reply id in it names the reply; without
//     one, its content does. The newest such reply is the anchor. The next prompt is its context, and the ids of
//     what follows.
//  3. A reply that comes back with more text, or with only its first calls, keeps the ids that fit. Any
//     other change makes it plain text, and starts a new row. A reply in another history, as after a
//     compaction, is context with its own ids.
//  4. Of several paths, a request takes the one with the deepest anchor. Then it prefers a request that it
//     repeats, its own agent, a reply that was delivered, one that nobody continued, the newest, and the first choice.
//  5. An equal request is a retry if it says so, if the first one lost its connection, or if it asks for a
//     whole reply in place of a stream. It gets the same reply. Otherwise it is a new turn.
//  6. A seed comes from the run, task, branch, prompt and the number of equal prompts before it. Neither
//     seeds nor the order of turns in the rollout depend on the order of parallel requests.
//  7. Each sampled id is in one row. It is trained, unless its reply never arrived, or the program asked the
//     same again as its very next request, and used only the new reply. Ids after the one that completes
//     a stop string are dropped. All three are counted.
//  8. A turn is a fold if the program says so, or if it answers an instruction about a conversation and its
//     text opens the next one of the same agent.
//  9. Each turn has a name: its header X-Focus-Agent, or else its model name. A row has one name. Turns of one
//     name that build on each other are one conversation, and so are the steps of an agent without history.
//     Rewards read the main conversation. That is the one that player.main names, or else the one that was asked
//     last, without subagents and side requests. If the program was cut short while an earlier conversation waited
//     for the result of a call, that conversation is the main one. The rollout is counted as uncertain if another
//     conversation could be meant.
//  10. Each conversation has its own reservation in the KV cache of a server. It gives that up when it seems
//     to have ended.
//  11. A request waits for an update of the weights or an outage. An error of the policy ends the session,
//     and is never a reward. A prompt that is too long is refused, so that the program can compact. Any other
//     refusal leaves the rollout without a reward, unless the template has refused the model's own reply.
//  12. A key opens one session. A body has at most [MaxBody] or [MaxBodyWithPictures] bytes, and
//     [MaxMessages] messages. A session serves [MaxOpen] requests at once, and others wait.
//  13. A branch point depends only on what came before its reply. It lies before a turn that no header gives to a
//     subagent or a compaction, if its request was the only open one to any model and has one choice, no such subagent
//     had a call without a result, all earlier replies had arrived, and the [Workspace] agrees.
//  14. A branch answers the requests before its point with the parent's replies, ids of calls, usage and refusals.
//     It finds each by the reply that it continues, its name, roles and tools, and the form that it asks for. Its
//     texts must be the same as the parent's, or in a sandbox similar to them, by the rule of package replay. Anything
//     else is a [Mismatch]. A branch with a text that is only similar is counted as inexact.
//  15. A branch samples only after its workspace is checked, and from the very ids of the parent's prompt. Later
//     requests are matched against the replayed text. The parent's turns count against the limits. With a context
//     manager, a branch inherits the parent's views, and makes the folds of its first own request anew (fork.go).
//  16. A request for a name that is not the trained policy makes no turn of the session. Its answer is
//     logged, and a branch gets the parent's before its point. A program that goes without one has no reward.
//  17. The turns of the untrained policy come from a session of their own, and stand behind all others in the rollout.
//  18. A prefill and the opening of a forced call are ids of the prompt, so they are never trained. The forest has
//     them and the reply as one message. A note with a schema is in the prompt and in no message.
//  19. A prompt is appended to earlier ids only if both have the same template variables and show the same tools.
//     Otherwise it is rendered anew, and keeps those ids if it begins with their text.
//  20. A program gets no call that its request forbids. Ids behind its only allowed call are dropped and counted.
//  21. A request with several choices has a turn for each, and is one step. Each has the limit of tokens that it would
//     have if they were sampled in their order. The one that the program goes on with continues the row.
//  22. Each logprob comes from the policy, and is the same after a resume and in a replay.
//  23. A prompt of Completions is split at the replies in it, and is then a history like any other.
//  24. Messages are the same only with the same pictures, also in a replay. A policy that may take pictures must
//     prove it at the first one, or the job stops. A picture that the model does not see is refused or counted.
//  25. A reply with a token of pictures ends the session, and the program does not get it.
//  26. A request that the program gives up is sampled to its end. Unless a retry gets that reply, the play has no reward,
//     and [Plays] has the rollout played again from the log. A program that races requests then gets their replies at
//     the same moment. Only a known agent may leave a request in the background of other turns.
//  27. A second name for the trained policy stops the job, unless the job says what each of the names means.
//  28. A context manager changes only prompts. Matching, the main conversation and rewards read the program's history.
//     A request continues the view of the newest reply that its history has in its place, so an edit loses the views
//     below it. Equal requests share one fold. Its notes are trained if a trained reply has read them, or if they have
//     left the request without a reply.
//  29. A count of tokens gives the length of the prompt that its request would get, and changes no later prompt. It may
//     make the fold of that request. Those notes cost tokens, and are not trained unless the request follows.
//
// # Use
//
// A player runs one rollout like this:
//
//	s := g.Open(ctx, model, expansion)
//	… // run the program with s.URL() and s.Key(), until it exits or s.Done() is closed
//	state, err := s.Finish(rollout.StopAnswered, nil)
//
// What comments say about a program was seen in its requests, with the version that they name. Package wiretest
// reads captures of those requests.
//
// The package starts no program and computes no reward.
package gateway
