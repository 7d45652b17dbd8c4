package tally

// Add counts a group that was played on another machine.
func (t *Totals) Add(group *Tally) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended.Add(group)
}
