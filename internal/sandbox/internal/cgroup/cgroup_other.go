//go:build !linux

package cgroup

// Make returns no group, because only Linux has them.
func Make(string) Group { return Group{} }

// Of returns no group.
func Of(string) Group { return Group{} }

// Remove does nothing.
func (Group) Remove() error { return nil }

// HitOwnLimit reports false.
func (Group) HitOwnLimit() bool { return false }

// OOMs counts nothing.
type OOMs struct{}

// CountOOMs returns a counter without a count.
func (Group) CountOOMs() *OOMs { return &OOMs{} }

// Count knows no number.
func (*OOMs) Count() (n int64, known bool) { return 0, false }

// Close does nothing.
func (*OOMs) Close() {}
