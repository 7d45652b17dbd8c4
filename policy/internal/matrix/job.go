package main

import (
	"cmp"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// group is the number of rollouts of a task.
const group = 8

// shape describes a kind of simulated job: the lengths of its prompts, replies and tool calls.
type shape struct {
	tasksPerGPU int
	// system is the length of the system prompt that all tasks share, and root is the length of a task's own prompt.
	system, root, maxReply int
	// turns draws the turns of one rollout of a task. level is a number that the task has drawn from a normal
	// distribution.
	turns func(random *rand.Rand, task int, level float64) []turn
	// A task's rollouts share their first trunk turns and then branch. A conversation with more than foldAbove tokens
	// is folded.
	trunk, foldAbove int
	// attend is the cost of attention in [gpu.Model], which matters for long prompts.
	attend float64
	// oneTurn says that there is no environment, async that a trainer takes batches, and teacher that the same servers
	// score each training sequence.
	oneTurn, async, teacher bool
}

// turn is one simulated turn: the lengths of a reply and of its tool's output, and the time that the tool takes.
type turn struct {
	reply, output int
	tool          time.Duration
	// beyond is how many more tokens a reply that repeats itself would have had if it had not been stopped.
	beyond int
}

func shapes() map[string]shape {
	agent := shape{tasksPerGPU: 16, root: 390, maxReply: 1000, turns: agentTurns}
	slow, tree := agent, agent
	folds, async := agent, agent
	teacher := agent
	slow.turns = slowTurns
	tree.trunk = 10
	folds.foldAbove = 8000
	async.async = true
	teacher.teacher = true
	return map[string]shape{
		"agent": agent, "slow": slow, "tree": tree, "folds": folds, "async": async, "teacher": teacher,
		"real":      {tasksPerGPU: 8, system: 15_000, root: 2000, maxReply: 8192, turns: realTurns, attend: 1.3e-9},
		"reasoning": {tasksPerGPU: 32, root: 390, maxReply: 24_000, turns: reasoningTurns, oneTurn: true},
	}
}

func jobNames() []string { return slices.Sorted(maps.Keys(shapes())) }

func agentTurns(random *rand.Rand, task int, level float64) []turn {
	turns := make([]turn, 15+task*13%21+random.IntN(11))
	for i := range turns {
		turns[i] = turn{
			reply:  min(1000, 1+int(120*math.Exp(0.3*level+0.5*random.NormFloat64()))),
			output: 117 + random.IntN(704),
			tool:   seconds(2 * min(30, math.Exp(random.NormFloat64()))),
		}
	}
	return turns
}

// slowTurns draws the turns of an agent whose tools take 26 s on average.
func slowTurns(random *rand.Rand, task int, level float64) []turn {
	turns := agentTurns(random, task, level)
	for i := range turns {
		turns[i].tool *= 8
	}
	return turns
}

func reasoningTurns(random *rand.Rand, _ int, level float64) []turn {
	return []turn{{reply: min(24_000, 1+int(3000*math.Exp(0.7*level+0.35*random.NormFloat64())))}}
}

// realTurns draws turns whose lengths follow 450 stretches of at least 10 tool calls in the traces of Claude Code at
// github.com/callanjfox/kv-cache-tester. That the task explains 64 % of the variance of the turns is a guess.
func realTurns(random *rand.Rand, _ int, level float64) (turns []turn) {
	const room = 131_072 - 17_000
	counts := quantiles{{0, 10}, {.1, 10.5}, {.25, 13}, {.5, 21}, {.75, 33}, {.9, 58}, {.95, 68}, {.99, 90}, {1, 120}}
	replies := quantiles{{0, 40}, {.1, 103}, {.25, 133}, {.5, 200}, {.75, 384}, {.9, 788}, {.95, 1320}, {.99, 3454}, {1, 8000}}
	outputs := quantiles{{0, 10}, {.25, 36}, {.5, 267}, {.75, 966}, {.9, 3121}, {.95, 5629}, {.99, 15752}, {1, 25000}}
	tools := toolTimes()["calls"]
	normal := 0.8*level + 0.6*random.NormFloat64()
	size := 0
	for range int(counts.at((1 + math.Erf(normal/math.Sqrt2)) / 2)) {
		t := turn{reply: int(replies.at(random.Float64())), output: int(outputs.at(random.Float64())), tool: seconds(tools.at(random.Float64()))}
		if size+t.reply > room {
			break
		}
		turns = append(turns, t)
		size += t.reply + t.output
	}
	return turns
}

// toolTimes returns three distributions of the time of a tool call, in seconds and capped at 300. calls follows the
// figures of github.com/uw-syfi/TraceLab for Claude's tools. gaps are the pauses in the traces of Claude Code, in which
// people also approve calls. quick is a guess.
func toolTimes() map[string]quantiles {
	return map[string]quantiles{
		"calls": {{0, .01}, {.5, .13}, {.7, 1}, {.951, 60}, {.985, 300}, {1, 300}},
		"gaps":  {{0, 1}, {.1, 4}, {.25, 5}, {.5, 7}, {.75, 16}, {.9, 64}, {.95, 130}, {.978, 300}, {1, 300}},
		"quick": {{0, .01}, {.5, .13}, {.7, 1}, {.98, 10}, {1, 60}},
	}
}

// quantiles are points of a probability distribution. Between two points, the logarithm of the value is interpolated
// linearly.
type quantiles []struct{ probability, value float64 }

func (q quantiles) at(probability float64) float64 {
	i := 1
	for q[i].probability < probability {
		i++
	}
	low, high := q[i-1], q[i]
	return low.value * math.Pow(high.value/low.value, (probability-low.probability)/(high.probability-low.probability))
}

// seconds converts seconds to a duration in whole milliseconds. The rounding hides the last bits in which math.Exp
// differs between processors.
func seconds(s float64) time.Duration { return time.Duration(math.Round(1000*s)) * time.Millisecond }

// draw returns the simulated rollouts of a task in an epoch. The last epoch is 0, and earlier epochs are negative.
func (s setting) draw(sh shape, seed uint64, task, epoch int) (rollouts [group][]turn) {
	level := rand.New(rand.NewPCG(seed, uint64(task))).NormFloat64()
	random := rand.New(rand.NewPCG(seed, uint64(task+(1-epoch)<<32)))
	tools := toolTimes()[s.tools]
	// Whether a reply repeats itself is drawn from a separate generator, so that the other replies are the same with
	// and without such loops.
	looping := rand.New(rand.NewPCG(^seed, uint64(task+(1-epoch)<<32)))
	for i := range rollouts {
		turns := sh.turns(random, task, level)
		for j := range turns {
			if tools != nil {
				turns[j].tool = seconds(tools.at(random.Float64()))
			}
			turns[j].tool = seconds(turns[j].tool.Seconds() * s.slower)
			if looping.Float64() < s.loops {
				turns[j] = s.withLoop(turns[j], sh.maxReply)
			}
		}
		turns[len(turns)-1].output = 0
		rollouts[i] = turns
	}
	return rollouts
}

// withLoop lengthens a turn, as if its reply began to repeat itself where it would have ended.
func (s setting) withLoop(t turn, maxReply int) turn {
	t.reply = min(maxReply, t.reply+cmp.Or(s.repeated, maxReply))
	t.beyond = maxReply - t.reply
	return t
}

// taskCount returns the number of tasks in a job. More than 4 GPUs get no more tasks, so they have few rollouts each.
func (s setting) taskCount(sh shape) int { return cmp.Or(s.tasks, sh.tasksPerGPU*min(s.gpus, 4)) }

// batchSize returns the number of groups in a trainer's batch.
func (s setting) batchSize() int { return cmp.Or(s.batch, 4*min(s.gpus, 4)) }
