// Package reward scores rollouts after they have ended. [Func] makes a reward of a function, for the field Rewards of
// [focus/agent/batch.Job]:
//
//	short := reward.Func("short", func(_ context.Context, s reward.Sample) (float64, error) {
//		if s.Answer() != s.Truth() {
//			return 0, nil
//		}
//		return 1 / float64(len(s.Episode().Replies)), nil
//	})
//	job.Rewards = []reward.Reward{short}
//
// [Exact], [Number], [Choice] and [Regex] compare the reply with the truth of the task. [Judge] asks a model, [HTTP] a
// service and [Command] a program. [Env] is the environment's own reward. A reward that compares the rollouts of a
// task is a [Reward] with its own Score. Package python has the rewards of Python files.
//
// # Invariants
//
//  1. Score returns one Score for each sample, in their order.
//  2. What broke is never a score: the Score then has a Failure, and its Value means nothing.
//     A task without a usable truth is such a failure, a reply without an answer is not.
//  3. A Value of nil without a Failure means that the reward does not apply to the sample.
//  4. The same samples give the same scores. Concurrency does not change them.
//  5. The rewards that compare read only the last reply, without its reasoning. Extra says
//     what they found: {"answer": "18", "truth": "18"}, or null if there was no answer.
//  6. All samples of a call go to a service or program in one request. Each one goes alone only
//     if that request breaks and the reward does not compare the samples.
//  7. No program outlives the reward. An answer is never taken for that of another request.
//
// # Services and programs
//
// A service gets this object in a POST request, and a program gets it as one line. The text is
// everything after the prompt; the answer is the last reply without its reasoning:
//
//	{"samples": [{"task": "t-1", "prompt": [{"role": "user", "content": "2+3?"}],
//	  "completion": [{"role": "assistant", "content": "5"}], "text": "5", "reply": "5",
//	  "truth": "5", "row": {"question": "2+3?", "answer": "5"}, "stop": "answered", "truncated": false}, …]}
//
// If an agent program has played, a sample also has "output": what the program has printed or returned.
// Its "agents" has the messages of each agent by name, and its score may be {"agents": {"x": 1, "o": 0}}.
//
// It answers with one score for each sample. A score is a number, null if the reward does not
// apply, or an object that also explains the score or reports an error. Only such an error, or
// a score that is no number, counts for `on_error: zero`, and not if it reports an outage or a
// missing package:
//
//	{"scores": [1, null, {"score": 0.5, "why": "no unit"}, {"error": "cannot read the answer"}]}
//
// The package does not decide when rollouts are scored, and it does not add up several
// rewards: package job does.
//
// # Truths and numbers
//
// A truth that is an object has its answers under target, answer, answers, ground_truth, text,
// value or aliases. Numbers are compared exactly unless a tolerance is set. "x = 6" and
// "2 * 3 = 6" are 6, and the letters g, h, l, m and s count as units. "3,4" is a list: no number
// in a truth or a box, and elsewhere its last entry.
package reward
