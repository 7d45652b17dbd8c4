package view

import (
	"cmp"
	"path"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

// estimatorID matches the stored id of a built-in estimator with its parameters, or that of one in Python.
var estimatorID = lazyregexp.New(`python\{[^}]*\}|\b(?:chain|leaf|tree|fold|turn)\.[a-z]+(?:\{[^}]*\})?(?:\([^)]*\))?`)

// estimatorKinds has the kind that a job writes under `credit`, by the stored id without its parameters.
var estimatorKinds = map[string]string{
	"chain.grpo": "grpo", "chain.drgrpo": "drgrpo", "chain.rloo": "rloo",
	"leaf.broadcast": "broadcast", "leaf.redistribute": "redistribute",
	"tree.grpo": "tree-grpo", "tree.subgroup": "subgroup", "tree.td": "td", "tree.gae": "gae", "tree.rl": "treerl", "tree.shrunk": "shrunk",
	"tree.pairs": "pairs", "fold.shape": "fold", "turn.mistake": "mistake",
}

// estimatorName returns what a job writes for an estimator, such as td for tree.td{loo}. An estimator that the user
// has written in Go keeps its own name.
func estimatorName(id string) string {
	return estimatorID.ReplaceAllStringFunc(id, func(one string) string {
		if file, inPython := strings.CutPrefix(one, "python{"); inPython {
			return codeName(strings.TrimSuffix(file, "}"))
		}
		name := one[:strings.IndexAny(one+"{", "{(")]
		return cmp.Or(estimatorKinds[name], one)
	})
}

// codeName returns the name of the user's Python file, or of the function or class that was passed as an object.
func codeName(at string) string { return strings.TrimPrefix(path.Base(at), "object:") }

// SearchName returns the kind of the search, or the name of its code if it is written in Python.
func (p treePage) SearchName() string {
	search := gjson.GetBytes(p.Run.Config, "search")
	at := cmp.Or(search.Get("path").Str, search.Str)
	if p.Strategy != "python" || at == "" {
		return p.Strategy
	}
	return codeName(at)
}

// EstimatorName is empty if no estimator ran.
func (p treePage) EstimatorName() string { return estimatorName(p.Estimator) }

// origins says which part of a built-in search has asked for an edge. A search of one part needs no entry.
var origins = map[string]string{
	"roots":            "It belongs to one of the first rollouts of the task.",
	"pilot":            "It belongs to one of the pilot rollouts of the task.",
	"until-spread":     "The search added it because all rollouts before it had the same reward.",
	"random":           "The search branched here at random.",
	"uncertain-places": "The search branched here because the model was uncertain.",
	"marginal-mse":     "The search branched here to make a value more exact.",
	"rewind":           "The search went back to here from a rollout that was no success.",
	"probes":           "The search sampled it only to estimate a value.",
}

// Origin says why the search has the edge. It can be empty.
func (e *edge) Origin() string { return origins[e.First.Allocator] }

// Ending explains the status of an edge at which the tree ends.
func (e *edge) Ending() string {
	if e.Status == dataset.StatusOpen {
		return "The search did not continue from here."
	}
	return rollout.StopReason(e.Status).Sentence()
}

// untrainedReasons explains the stored reasons why a training sequence, or a whole group, is not trained.
var untrainedReasons = map[string]string{
	dataset.InvalidProbe:             "it only estimates a value",
	dataset.InvalidInexact:           "inexact (the token ids may differ from those that the model sampled)",
	dataset.InvalidUnscored:          "the model gave no logprobs",
	dataset.InvalidPruned:            "the search left it out",
	dataset.InvalidZeroSpread:        "zero variance",
	dataset.InvalidOverlong:          "a limit truncated it",
	dataset.InvalidMasked:            "the advantage estimator masked it",
	dataset.InvalidCreditFailed:      "the advantage estimator failed",
	dataset.InvalidPictureToken:      "the model sampled a token that only an image may have",
	string(rollout.UnusedSuperseded): "the program asked for this reply again",
	string(rollout.UnusedUntrained):  "training is off for this reply",
}

// whyUntrained returns a stored reason in plain words.
func whyUntrained(reason string) string { return cmp.Or(untrainedReasons[reason], reason) }

// whyDropped is whyUntrained for a cell of a table, which has no room for an explanation in parentheses.
func whyDropped(reason string) string {
	why, _, _ := strings.Cut(whyUntrained(reason), " (")
	return why
}
