package job

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"focus/cmd/internal/run/method"
	contexts "focus/context"
	"focus/internal/config"
	"focus/rollout"
)

// managerSections returns the section of each context manager, with its default kind. There is at least one.
func managerSections(written []config.Section) []config.Section {
	switch len(written) {
	case 0:
		return []config.Section{config.Section{}.Or("context", wholeContext)}
	case 1:
		return []config.Section{written[0].Or(written[0].Path(), wholeContext)}
	}
	return written
}

// ContextKinds names the context managers, with commas between them.
func (c Config) ContextKinds() string {
	kinds := make([]string, len(c.Context))
	for i, s := range c.Context {
		kinds[i] = cmp.Or(s.Kind, s.Text("path"))
	}
	return strings.Join(kinds, ", ")
}

// Compactors returns the most context managers of one source that fold at a trigger.
func (l *Live) Compactors() (most int) {
	for _, s := range l.Sources {
		n := 0
		for _, member := range contexts.Members(s.agent.Context) {
			if contexts.Compacts(member.Manager) {
				n++
			}
		}
		most = max(most, n)
	}
	return most
}

// underContext adds the key of the context managers to an error of one of them.
func (c Config) underContext(err error) error {
	if len(c.Context) == 1 {
		return c.Context[0].Under(err)
	}
	return fmt.Errorf("context: %w", err)
}

// buildManager returns the context managers of a source as one.
func (p *Plan) buildManager(d Deps) (contexts.Manager, error) {
	managers := make([]contexts.Manager, len(p.Config.Context))
	errs := make([]error, len(managers))
	for i, s := range p.Config.Context {
		managers[i], errs[i] = p.registry.Managers.Build(d, s)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	if len(managers) == 1 {
		method.WarnOfOpenReplies(managers[0])
		return managers[0], nil
	}
	list, err := contexts.Combine(managers...)
	if err != nil {
		return nil, p.Config.underContext(err)
	}
	method.WarnOfOpenReplies(list)
	return list, nil
}

// branchPoints returns those that the job names, or else those that a manager in Python has chosen, or else the
// default of the search.
func (p *Plan) branchPoints(ofSearch rollout.BranchPoints, manager contexts.Manager) (rollout.BranchPoints, error) {
	written, _ := config.LongForm(&p.registry.Strategies, p.Config.Search)["branch_points"].(string)
	if ofSearch != nil && written != "" {
		return ofSearch, nil
	}
	chosen, err := method.BranchPointsOf(manager)
	if err != nil {
		return nil, p.Config.underContext(err)
	}
	if chosen == nil {
		return ofSearch, nil
	}
	return chosen, nil
}
