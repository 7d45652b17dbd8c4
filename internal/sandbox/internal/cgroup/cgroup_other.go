//go:build !linux

package cgroup

// Make returns no group, because only Linux has them.
func Make(string) Group { return Group{} }

// Of returns no group.
func Of(string) Group { return Group{} }

// Remove does nothing.
func (Group) Remove() error { return nil }
