package initproc

// OpPutMany is [OpPut] for a list of [Part], in their order. Its data are their contents. The other end need not
// know it, and it can be repeated after an error.
const OpPutMany = "put-many"

// Part is a whole file, folder or link of [OpPutMany].
type Part struct {
	Path string
	Mode uint32
	Size int
}
