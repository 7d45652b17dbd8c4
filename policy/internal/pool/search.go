package pool

import "sort"

// lastSearch caches how many blocks of a request's prompt were last found on a server. While the caches are full, each
// change of the pool asks all servers about the same waiting request, although only one server has changed.
type lastSearch struct {
	// request identifies the request by the requestOrder of its conversation. 0 is no request.
	request uint64
	result  int
}

// leading returns how many of a prompt's n block hashes are known, by a binary search. A hash covers its block and all
// before it, so the known hashes come first.
func leading(n int, isKnown func(i int) bool) int {
	// Try the first block alone, because most servers of a large pool have nothing of a prompt.
	if n == 0 || !isKnown(0) {
		return 0
	}
	return sort.Search(n, func(i int) bool { return !isKnown(i) })
}
