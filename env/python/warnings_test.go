package python

import "focus/internal/fault/notice"

// newWarnings returns the texts of the warnings since its last call. The first call begins to collect them.
func newWarnings(h *Host) []string {
	texts := h.Warnings.Texts()
	h.Warnings = new(notice.Channel)
	return texts
}
