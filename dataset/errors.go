package dataset

import (
	"errors"
	"fmt"

	"focus/rollout"
)

// Reasons to refuse a row. Reports of [Verify] use the same texts.
var (
	// ErrPrefix: the tokens before a sampled token are not those that the model
	// saw.
	ErrPrefix = errors.New("the tokens before the turn are not those that the model saw")
	// ErrTrainTwice: a sampled token has loss in two rows.
	ErrTrainTwice = errors.New("a sampled token would be trained twice")
	// ErrLength: lists that must have the same length do not.
	ErrLength = errors.New("lengths differ")
	// ErrMask: prompt_len is wrong, or a mask is not 0 or 1, or there is loss on
	// a token that was not sampled, on only a part of a turn, or on a row that
	// is not valid.
	ErrMask = errors.New("mask is wrong")
	// ErrLogprob: a logprob is not finite, is above 0, or belongs to a token
	// that was not sampled.
	ErrLogprob = errors.New("logprob is wrong")
	// ErrCredit: an advantage or weight is not finite, or belongs to a token
	// that was not sampled, or the number of trained rollouts is wrong.
	ErrCredit = errors.New("credit is wrong")
	// ErrSpan: the spans have gaps, or do not match the masks, turns or branch.
	ErrSpan = errors.New("spans are wrong")
	// ErrReward: a reward is not finite, or is set or missing where it must not
	// be.
	ErrReward = errors.New("reward is wrong")
	// ErrIdentity: an id or row number is wrong, or the rows of a rollout differ
	// in a value that they must share.
	ErrIdentity = errors.New("identity is wrong")
	// ErrTree: the nodes do not form a tree, or a branch does not exist in it.
	ErrTree = errors.New("tree is wrong")
	// ErrText: text is not UTF-8, or JSON does not parse.
	ErrText = errors.New("text is wrong")
	// ErrPicture: a picture has lost ids, has a sampled id, or does not lie within its row.
	ErrPicture = errors.New("picture is wrong")
)

// NoTurn is the turn in a [RefusedError] about a whole row or tree.
const NoTurn = -1

// RefusedError says why the writer refused a row.
type RefusedError struct {
	Tree    rollout.TreeID
	Rollout rollout.RolloutID
	// Row is the row within the rollout, or −1 if the error is about a node.
	Row int
	// Turn is the turn within the row, or [NoTurn].
	Turn   int
	Detail string
	// Err is one of the errors above, such as [ErrMask].
	Err error
}

func (e *RefusedError) Error() string {
	where := fmt.Sprintf("tree %s", e.Tree)
	if e.Rollout != "" {
		where += fmt.Sprintf(", rollout %s, row %d", e.Rollout, e.Row)
	}
	if e.Turn != NoTurn {
		where += fmt.Sprintf(", turn %d", e.Turn)
	}
	return fmt.Sprintf("%s: %v: %s", where, e.Err, e.Detail)
}

func (e *RefusedError) Unwrap() error { return e.Err }

// Errors about a directory.
var (
	// ErrHoldsRun: the directory already has a manifest.
	ErrHoldsRun = errors.New("the directory already has a run")
	// ErrNoRun: the directory has no manifest.
	ErrNoRun = errors.New("the directory has no run")
	// ErrDamaged: a file in the manifest is missing or differs from its entry.
	ErrDamaged = errors.New("the file is damaged or missing")
)
