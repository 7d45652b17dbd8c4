package content

import "focus/rollout"

// FirstVersions returns the versions of the first n ids of a reply.
func FirstVersions(versions []rollout.VersionSpan, n int) []rollout.VersionSpan {
	var first []rollout.VersionSpan
	for _, v := range versions {
		v.End = min(v.End, n)
		if v.Start < v.End {
			first = append(first, v)
		}
	}
	return first
}

// FirstArrays returns the arrays of a sequence that ends after n ids, counting the ids of its prompt.
func FirstArrays(arrays []rollout.Array, n int) []rollout.Array {
	var first []rollout.Array
	for _, a := range arrays {
		end := n
		if a.Prompt {
			end-- // the last id has no row
		}
		a = a.Cut(0, end)
		if a.Len() > 0 {
			first = append(first, a)
		}
	}
	return first
}
