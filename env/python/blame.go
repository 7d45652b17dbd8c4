package python

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// marked adds to an error of Python code the section of the job that has failed, and marks who caused the error.
// model returns what the model has written. It is called only for an exception, and is nil if the call had no input
// from the model.
func (k *code) marked(err error, model func() blame.Model) error {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		return err
	}
	out := *e
	out.part = k.part
	if out.kind == kindRaised {
		k.judge(&out, model)
	}
	switch out.kind {
	case kindOutage:
		return blame.Mark(blame.Outage, &out)
	case kindShort:
		return blame.Shortage(&out)
	case kindJob:
		return blame.Mark(blame.Job, &out)
	}
	return &out
}

// judge changes the kind of an exception to an outage or to an error of the job, if the model has not caused it.
func (k *code) judge(e *Error, model func() blame.Model) {
	var m blame.Model
	if model != nil {
		m = model()
	}
	lists := k.host.job.Outages.With(blame.Outages{Add: k.outages.Add, Remove: k.outages.Remove})
	switch found := lists.Find(e.Evidence(), m); found.Verdict {
	case blame.Outage:
		e.kind, e.disputed = kindOutage, found.Disputed
	case blame.Job:
		e.kind = kindJob
		e.text = strings.TrimSuffix(e.text, ".") + ". " + found.Lacks.Cure()
	}
}

// model returns what the model has written in a frame of the session, and all that it has read before.
func (s *session) model(f frame) blame.Model {
	m := blame.Model{Said: text(f.Text), Given: blame.Given(s.task.Messages, s.world.shownTools()) + "\n" + string(s.task.Row)}
	if f.Call != nil {
		m.Said = string(f.Call.Arguments)
		m.Arguments = [][]byte{f.Call.Arguments}
	}
	for _, e := range s.past.events() {
		m.Earlier = append(m.Earlier, rollout.Assistant(text(e.text)+" "+called(e.call)), rollout.User(e.answer))
	}
	return m
}

// modelOf returns what the model has written and read in the samples of a reward.
func modelOf(samples []reward.Sample) blame.Model {
	var said, given []string
	var earlier []rollout.Message
	for _, one := range samples {
		said = append(said, cmp.Or(one.Text, one.Answer()))
		given = append(given, string(one.Task.Row), blame.Given(one.Prompt, nil))
		earlier = append(earlier, one.Completion...)
	}
	return blame.Model{Said: strings.Join(said, "\n"), Given: strings.Join(given, "\n"), Earlier: earlier}
}

// listedTypes returns the names of exception types under `outages`, both of the job and of this code's own section.
// A worker reports which of them an exception belongs to.
func (k *code) listedTypes() []string {
	return slices.Concat(k.host.job.Outages.Add, k.host.job.Outages.Remove, k.outages.Add, k.outages.Remove)
}

// checkTypes refuses a name under `outages` that no worker knows as a type of exception. With a misspelt name, an
// outage would be scored as the model's mistake.
func checkTypes(hosts []*Host, add, remove []string) error {
	lists := map[string][]string{"add": add, "remove": remove}
	for _, key := range slices.Sorted(maps.Keys(lists)) {
		for _, name := range lists[key] {
			knows := func(h *Host) bool { return h.unknownType(name) == "" }
			if len(hosts) > 0 && !slices.ContainsFunc(hosts, knows) {
				return fmt.Errorf("outages.%s: %s", key, hosts[0].unknownType(name))
			}
		}
	}
	return nil
}

// CheckOutages returns an error if [Host].Outages has a name that is no type of exception in the workers.
// Call it after all code is loaded, because any file can define a type.
func (h *Host) CheckOutages() error {
	hosts := slices.DeleteFunc(h.allHosts(), func(one *Host) bool { return !one.hasCode() })
	return checkTypes(hosts, h.Outages.Add, h.Outages.Remove)
}

func (h *Host) hasCode() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.loaded) > 0
}

// unknownType returns why a name under `outages` is no type of exception in the workers, or "" if it is one.
func (h *Host) unknownType(name string) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.unknownTypes[name]
}
