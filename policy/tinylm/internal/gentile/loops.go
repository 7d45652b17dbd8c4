package main

import (
	"fmt"
	"strings"
)

const (
	rowBytes = 64 // the size of one row of a panel
	unrolled = 8  // the number of rows in one iteration of the inner loop
)

// counter names a register that controls a loop of the generated assembly.
type counter int

const (
	tokensLeft counter = iota
	rowsLeft           // the rows of the panel that are left after the current partial sum
	rowsOfSum          // the rows that are still to be added to the current partial sum
	share              // the bytes of the next panel that one inner loop prefetches
)

// instructions writes the steps of a matrix kernel in the assembly of one architecture. A pass multiplies the whole
// panel of weights by the vectors of a few tokens.
type instructions interface {
	// enter reads the arguments. It divides the prefetch of the next panel equally among all inner loops of all passes.
	enter()
	leave()
	// prefetch prefetches the bytes at an offset in the current share of the next panel. nextShare moves on to the
	// following share.
	prefetch(offset int)
	nextShare()
	jumpIfLess(c counter, than int, label string)
	jumpIfAtLeast(c counter, least int, label string)

	// beginPass moves to the first row of the panel, and endPass moves to the tokens of the next pass.
	beginPass(tokens int)
	endPass(tokens int)
	// takeRows moves up to most rows from the counter rowsLeft to the counter rowsOfSum, to begin a partial sum.
	takeRows(most string)
	// advance moves forward by so many rows of the panel, and subtracts them from the counter rowsOfSum.
	advance(rows, tokens int)

	zero(register int)
	// loadRow and multiply write parts of an assembly macro, whose parameter k counts the rows from the current one.
	loadRow()
	multiply(token int)
	// addSums adds the partial sums in the registers to the output vector y.
	addSums(tokens int)
}

// kernel is one generated assembly function, which multiplies a panel of weights by the vectors of some tokens.
type kernel struct {
	target
	fused, paired bool

	text    strings.Builder
	lineEnd string
}

func (k *kernel) symbol() string {
	name := "tile" + k.name
	if k.fused {
		name += "Fused"
	}
	if k.paired {
		name += "Paired"
	}
	return name
}

func (k *kernel) mostTokens() int {
	if k.fused {
		return k.fusedTokens
	}
	return k.tokens
}

// bytesRead returns how many bytes of each row of a panel the kernel reads. Pairs of bfloat16 need twice as many sums,
// so with narrow registers the kernel takes half a row.
func (k *kernel) bytesRead() int {
	if k.paired {
		return max(k.bytes, rowBytes/2)
	}
	return rowBytes
}

// loads returns the number of vector registers that the kernel reads from one row of a panel.
func (k *kernel) loads() int { return k.bytesRead() / k.bytes }

// vectors returns the number of float32 vectors that one row of a panel gives. With pairs of bfloat16, the low halves
// come first.
func (k *kernel) vectors() int {
	if k.paired {
		return 2 * k.loads()
	}
	return k.loads()
}

// offset is the place of a vector's sums in a row of y, in bytes.
func (k *kernel) offset(vector int) int {
	return vector/k.loads()*rowBytes + vector%k.loads()*k.bytes
}

// These methods return the number of the vector register for each purpose. A kernel with fused multiply-add needs no
// register for the product.
func (k *kernel) sum(token, vector int) int { return token*k.vectors() + vector }
func (k *kernel) weight(vector int) int     { return k.sum(k.mostTokens(), vector) }
func (k *kernel) input() int                { return k.weight(k.vectors()) }
func (k *kernel) highMask() int             { return k.input() + 1 }
func (k *kernel) product() int              { return k.input() + 2 }

func (k *kernel) emitf(format string, args ...any) {
	fmt.Fprintf(&k.text, "\t%s%s\n", fmt.Sprintf(format, args...), k.lineEnd)
}

func (k *kernel) label(name string) { fmt.Fprintf(&k.text, "\n%s:\n", name) }

func (k *kernel) assembly() string {
	in := k.spell(k)
	for tokens := 1; tokens <= k.mostTokens(); tokens++ {
		k.defineRow(in, tokens)
	}
	fmt.Fprintf(&k.text, "\nTEXT ·%s(SB), NOSPLIT, $0-64\n", k.symbol())
	in.enter()
	for tokens := k.mostTokens(); tokens > 0; tokens-- {
		k.passes(in, tokens)
	}
	k.label("tokens0")
	in.leave()
	return k.text.String()
}

// row returns the name of the assembly macro that multiplies a row of the panel by so many tokens.
func (k *kernel) row(tokens int) string { return fmt.Sprintf("%sRow%d", k.symbol(), tokens) }

func (k *kernel) defineRow(in instructions, tokens int) {
	fmt.Fprintf(&k.text, "\n#define %s(k) \\\n", k.row(tokens))
	k.lineEnd = " \\"
	if tokens == 1 {
		in.loadRow()
	} else {
		k.emitf("%s(k)", k.row(tokens-1))
	}
	in.multiply(tokens - 1)
	k.lineEnd = ""
}

// passes writes the loop that takes this many tokens at a time, until fewer are left.
func (k *kernel) passes(in instructions, tokens int) {
	own := func(label string) string { return fmt.Sprint(label, tokens) }
	k.label(own("tokens"))
	in.jumpIfLess(tokensLeft, tokens, fmt.Sprint("tokens", tokens-1))
	in.beginPass(tokens)

	k.label(own("sum"))
	if k.fused {
		in.takeRows("$const_fusedPartial")
	} else {
		in.takeRows("$const_partial")
	}
	for register := range tokens * k.vectors() {
		in.zero(register)
	}
	k.rows(in, unrolled, tokens, own("rows"), own("rest"))
	k.rows(in, 1, tokens, own("row"), own("add"))
	in.addSums(tokens)
	in.jumpIfAtLeast(rowsLeft, 1, own("sum"))

	if tokens == k.mostTokens() {
		in.endPass(tokens)
		in.jumpIfAtLeast(tokensLeft, 1, own("tokens"))
	}
	k.emitf("JMP tokens0")
}

// rows writes the loop that takes this many rows at a time, until the partial sum needs fewer.
func (k *kernel) rows(in instructions, rows, tokens int, loop, end string) {
	in.jumpIfLess(rowsOfSum, rows, end)
	k.label(loop)
	if rows == unrolled {
		k.prefetchShare(in, loop+"fetched")
	}
	for i := range rows {
		k.emitf("%s(%d)", k.row(tokens), i)
	}
	in.advance(rows, tokens)
	in.jumpIfAtLeast(rowsOfSum, rows, loop)
	k.label(end)
}

func (k *kernel) prefetchShare(in instructions, end string) {
	in.prefetch(0)
	in.jumpIfLess(share, rowBytes+1, end) // a prompt has so many passes that it is enough to prefetch one row in each loop
	for offset := rowBytes; offset < k.wholeShare(); offset += rowBytes {
		in.prefetch(offset)
	}
	k.label(end)
	in.nextShare()
}

// wholeShare returns the bytes that one inner loop prefetches if the kernel makes only one pass over the panel.
func (k *kernel) wholeShare() int { return unrolled * k.bytesRead() }
