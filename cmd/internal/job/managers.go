package job

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"focus/cmd/internal/job/method"
	contexts "focus/context"
	"focus/env"
	"focus/internal/batch/wiring"
	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/internal/turn/foldnotes"
	"focus/rollout"
	"focus/search"
)

// managerSections returns the job's section for each context manager. A job gets append_only if it has no manager, or if
// its only manager has no kind.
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

// Compactors counts, for each source, the context managers that fold when a trigger fires, and returns the largest
// count.
func (ss Sources) Compactors() (most int) {
	for _, s := range ss {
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

// underContext puts the job key of the context manager in front of an error of that manager. With several managers, the
// key is `context`.
func (c Config) underContext(err error) error {
	if len(c.Context) == 1 {
		return c.Context[0].Under(err)
	}
	return fmt.Errorf("context: %w", err)
}

// buildManager builds the context managers of a source, and combines them into one manager.
func (p *Plan) buildManager(d Deps) (contexts.Manager, error) {
	managers := make([]contexts.Manager, len(p.Config.Context))
	errs := make([]error, len(managers))
	for i, s := range p.Config.Context {
		managers[i], errs[i] = build(p, &p.registry.Managers, d, s)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	if len(managers) == 1 {
		m := managers[0]
		method.WarnOfOpenReplies(m)
		p.warnOfUncalled(m)
		return m, nil
	}
	list, err := contexts.Combine(managers...)
	if err != nil {
		return nil, p.Config.underContext(err)
	}
	method.WarnOfOpenReplies(list)
	p.warnOfUncalled(list)
	return list, nil
}

// branchPoints returns the rule that says at which nodes a tree may branch. The rule of the job or its search strategy
// comes first, and then the rule of a user's context manager. Without either, a strategy that branches may do so at
// every decision. A nil result leaves the rule to the agent.
func (p *Plan) branchPoints(s search.Strategy, manager contexts.Manager) (rollout.BranchPoints, error) {
	written, _ := config.LongForm(&p.registry.Strategies, p.Config.Search)["branch_points"].(string)
	if s.BranchPoints != nil {
		return s.BranchPoints, nil
	}
	if err := method.CheckBranchPoints(manager); err != nil {
		return nil, p.Config.underContext(err)
	}
	// With `branch_points: manager`, the job asks for the rule of the manager, also if that is its default.
	if _, chosen := contexts.BranchPointsOf(manager); written != "" && !chosen {
		return nil, nil
	}
	return wiring.BranchPoints(s, manager), nil
}

// warnOfUncalled warns of each context manager in Go whose method Compact the agent would never call.
func (p *Plan) warnOfUncalled(manager contexts.Manager) {
	for _, member := range contexts.Members(manager) {
		if member.LacksTrigger() {
			name := fmt.Sprintf("%T", member.Manager)
			p.Warnings.WarnAbout(notice.MethodIgnored, name, "the context manager "+name+" never compacts. Set its Trigger, as contexts.NewKeepRecent does, or give it a method ShouldCompact")
		}
	}
}

// warnOfLostTexts warns if a fold of summarize stores texts in the environment's workspace, although the task has no
// tool `recall` to read them.
func (p *Plan) warnOfLostTexts(manager contexts.Manager, ws rollout.Workspace, tools []rollout.ToolSchema) {
	_, canStore := ws.(env.Store)
	if !canStore || foldnotes.CanRecall(tools) {
		return
	}
	for _, member := range contexts.Members(manager) {
		c, ok := contexts.AbilitiesOf(member.Manager).Options.(contexts.SummarizeConfig)
		if ok && !c.InPlace && c.FoldWorkspace == nil {
			p.Warnings.WarnAbout(notice.MethodIgnored, foldnotes.RecallTool, "a fold of summarize stores texts in the environment's workspace, but the task has no tool `recall`. "+
				"Unless another tool reads them, add the context manager `workspace`")
		}
	}
}
