package dataset

import (
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"focus/rollout"
)

// Names of the columns that other files of this package look for.
const (
	anchorColumn   = "anchor_logprobs"
	trainedColumn  = "trained_rollouts"
	toolsColumn    = "tools"
	agentColumn    = "agent"
	infoColumn     = "info"
	noteColumn     = "note"
	picturesColumn = "pictures"
	messagesColumn = "messages"
	rolloutColumn  = "rollout_id"
	treeIDColumn   = "tree_id"
	treeColumn     = "tree"
)

// listOf is a plain list, which all readers create by default. Its elements are
// never null, although the type allows it. A column is never null unless it is
// Nullable.
func listOf(t arrow.DataType) arrow.DataType { return arrow.ListOf(t) }

var (
	i8, i32, i64  = arrow.PrimitiveTypes.Int8, arrow.PrimitiveTypes.Int32, arrow.PrimitiveTypes.Int64
	f32, f64      = arrow.PrimitiveTypes.Float32, arrow.PrimitiveTypes.Float64
	text          = arrow.BinaryTypes.String
	instant       = arrow.FixedWidthTypes.Timestamp_us
	sampleColumns = []arrow.Field{
		// sample_id: hash of rollout_id and row.
		{Name: "sample_id", Type: text},
		// rollout_id: the same for all rows of a rollout.
		{Name: rolloutColumn, Type: text},
		// group_id: the same for all rollouts that are compared with each other.
		{Name: "group_id", Type: text},
		{Name: "task_id", Type: text},
		{Name: treeIDColumn, Type: text},
		// attempt: number of tries of this rollout, from 1. Not in the digest.
		{Name: "attempt", Type: i32},
		// row: position among the rows of the rollout, from 0. is_last_row: 0 or
		// 1.
		{Name: "row", Type: i32},
		{Name: "is_last_row", Type: i8},
		// kind: task, fold or value-probe.
		{Name: "kind", Type: text},
		// branch: node ids from the root to the leaf.
		{Name: "branch", Type: listOf(i32)},
		// token_ids: all tokens that the model saw and sampled.
		{Name: "token_ids", Type: listOf(i32)},
		// sampled_mask: 1 = sampled by the policy.
		{Name: "sampled_mask", Type: listOf(i8)},
		// loss_mask: 1 = sampled, and to be trained in this row.
		{Name: "loss_mask", Type: listOf(i8)},
		// logprobs: logprob of each sampled token, 0 for others.
		{Name: "logprobs", Type: listOf(f32)},
		// anchor_logprobs: logprobs under the sampling parameters of the run.
		// null = all tokens of the row were sampled with them.
		{Name: anchorColumn, Type: listOf(f32), Nullable: true},
		// advantages, weights: one number per token; null = no credit.
		{Name: "advantages", Type: listOf(f32), Nullable: true},
		{Name: "weights", Type: listOf(f32), Nullable: true},
		// prompt_len: position of the first sampled token, or the length of the
		// row.
		{Name: "prompt_len", Type: i32},
		// span_*: one entry per span. A span ends where the next one starts.
		{Name: "span_start", Type: listOf(i32)},
		{Name: "span_node", Type: listOf(i32)},
		// span_kind: base, generated or observation.
		{Name: "span_kind", Type: listOf(text)},
		// span_tag: task or fold.
		{Name: "span_tag", Type: listOf(text)},
		// span_version: policy version; empty if nothing was sampled.
		{Name: "span_version", Type: listOf(text)},
		{Name: "span_context_version", Type: listOf(i32)},
		// reward = reward_outcome + reward_step. return = reward + penalties for
		// folds. All belong to the whole rollout; null = no score.
		{Name: "reward", Type: f64, Nullable: true},
		{Name: "reward_outcome", Type: f64, Nullable: true},
		{Name: "reward_step", Type: f64, Nullable: true},
		{Name: "return", Type: f64, Nullable: true},
		// stop_reason: why the rollout ended; empty if the search did not finish
		// it.
		{Name: "stop_reason", Type: text},
		// truncated: 1 = a limit ended the rollout or cut one of its replies.
		{Name: "truncated", Type: i8},
		// exact: 0 = the ids may differ from those that the model saw or sampled.
		{Name: "exact", Type: i8},
		// outcome_adaptive: 1 = the search used rewards or values to choose.
		{Name: "outcome_adaptive", Type: i8},
		// valid: 0 = do not train on this row; info.invalid says why.
		{Name: "valid", Type: i8},
		// trained_rollouts: number of rollouts of the task that have advantages in
		// valid rows. To average over the rollouts of a plain group, divide by it.
		{Name: trainedColumn, Type: i32},
		// temperature, top_p, top_k, min_p: the sampling parameters; null = the
		// turns of the row had different ones, see info.turns[].law.
		{Name: "temperature", Type: f64, Nullable: true},
		{Name: "top_p", Type: f64, Nullable: true},
		{Name: "top_k", Type: i32, Nullable: true},
		{Name: "min_p", Type: f64, Nullable: true},
		// seed: of the first turn; info.turns[].seed has all.
		{Name: "seed", Type: i64},
		// messages: the conversation as a JSON list, as chat templates read it;
		// null = no longer known.
		{Name: messagesColumn, Type: text, Nullable: true},
		// tools: the tools of the model as a JSON list, as chat templates read it;
		// null = none, or messages is null.
		{Name: toolsColumn, Type: text, Nullable: true},
		// info: JSON object, see Info.
		{Name: infoColumn, Type: text},
		// agent: who took the turns, if the rollout has several agents; empty for the main one.
		{Name: agentColumn, Type: text},
		// given_turns: how many turns of the rollout were given and not sampled.
		{Name: "given_turns", Type: i32},
		// teacher_logprobs: like logprobs, but by the teacher; null = no teacher.
		{Name: rollout.ArrayTeacherLogprobs, Type: listOf(f32), Nullable: true},
		// arrays: all other named arrays, sorted by name.
		{Name: "arrays", Type: listOf(arrayType)},
		// pictures: the pictures among token_ids, in order.
		{Name: picturesColumn, Type: listOf(pictureType)},
	}
	nodeColumns = []arrow.Field{
		{Name: "node", Type: i32},
		// parent: null at the root.
		{Name: "parent", Type: i32, Nullable: true},
		// tree: the tree_id of samples.
		{Name: treeColumn, Type: text},
		{Name: "depth", Type: i32},
		// ids: the tokens that the edge added, see Node.
		{Name: "ids", Type: listOf(i32)},
		{Name: "visits", Type: i32},
		{Name: "value", Type: f64, Nullable: true},
		{Name: "prior", Type: f64, Nullable: true},
		// reward: of the rollout that ended here; null = none ended, or no score.
		{Name: "reward", Type: f64, Nullable: true},
		{Name: "proposal", Type: text},
		{Name: "allocator", Type: text},
		{Name: "pass", Type: i32},
		// tokens, turns: sampled tokens and turns of the edge.
		{Name: "tokens", Type: i32},
		{Name: "turns", Type: i32},
		// status: open, expanded, a stop reason, or failed:CAUSE.
		{Name: "status", Type: text},
		// server, started, generate_us, apply_us: not in the digest.
		{Name: "server", Type: text},
		{Name: "started", Type: instant, Nullable: true},
		{Name: "generate_us", Type: i64},
		{Name: "apply_us", Type: i64},
		// note: why the search chose this edge, for people; empty if it gave no reason.
		{Name: noteColumn, Type: text},
		// pictures: the pictures among ids, in order.
		{Name: picturesColumn, Type: listOf(pictureType)},
	}
)

// table is a kind of shard.
type table string

const (
	tableSamples table = "samples"
	tableNodes   table = "nodes"
)

// columns returns the columns of a table in a format.
func (t table) columns(format int) []arrow.Field {
	all := sampleColumns
	if t == tableNodes {
		all = nodeColumns
	}
	return slices.DeleteFunc(slices.Clone(all), func(f arrow.Field) bool { return since[f.Name] > format })
}
