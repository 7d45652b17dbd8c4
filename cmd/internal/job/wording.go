package job

import "focus/internal/batch/wording"

// language returns the language in which the user has written the job.
func (p *Plan) language() wording.Language {
	if p.FromPython {
		return wording.Python
	}
	return wording.JobFile
}

// worded returns advice in the language of the job; see [wording.Language.Say].
func (p *Plan) worded(advice string) string { return p.language().Say(advice) }
