package hub

import (
	"fmt"

	"focus/internal/fault/notice"
)

// warnOfCache says that files of a model or a data set may be missing, which would change prompts or tasks.
func (c *client) warnOfCache(n name, what string, why error) {
	text := fmt.Sprintf("%s: using the files in the cache as they are, because the hub gave no list of the %s's files (%v)", n.repo, what, why)
	c.warnings.WarnAbout(notice.CacheUnchecked, what+" "+n.repo, text)
}
