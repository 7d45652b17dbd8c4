package engine

import (
	"fmt"

	"focus/internal/notice"
)

// occasion says which rollouts are scored together. Its text tells the user why such a call can have only one.
type occasion string

const (
	ofWholeGroup occasion = "its task had no other rollout to be scored with it"
	ofSearch     occasion = "this search needs each rollout to be scored as soon as it ends"
	ofHint       occasion = "no other rollout had the same `begin` or `say`"
	ofSolved     occasion = "tasks.start checks each solved conversation by itself"
)

// warnIfAlone warns of each reward that compares rollouts and gets only one. For example, a bonus for the shortest
// answer then goes to every answer.
func (j *judge) warnIfAlone(why occasion, rollouts int) {
	if rollouts != 1 {
		return
	}
	for _, p := range j.rewards {
		// Its own trainer would give the function such a group too, as in an evaluation with one completion.
		if !p.Compares || p.ComparesAssumed && why == ofWholeGroup {
			continue
		}
		declare := "give it the key `compares: false`"
		if p.OfScript {
			declare = `pass set={"reward.compares": False}`
		}
		j.warnings.WarnEach(notice.RewardAlone, fmt.Sprintf("the reward %s got one rollout alone, because %s. "+
			"If it compares the rollouts of a task, that score is wrong. If it does not, %s", p.Name, why, declare))
	}
}
