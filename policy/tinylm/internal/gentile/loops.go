package main

import (
	"fmt"
	"strings"
)

const (
	rowBytes = 64 // of a panel
	unrolled = 8  // rows in the inner loop
)

// counter is a register that steers the loops.
type counter int

const (
	tokensLeft counter = iota
	rowsLeft           // of the panel, after the present partial sum
	rowsOfSum          // that the present partial sum still gets
	share              // bytes that an inner loop prefetches
)

// instructions spells the steps of a kernel. A pass multiplies the whole panel by a few tokens.
type instructions interface {
	// enter reads the arguments. It divides the prefetch of the next panel equally among all inner loops of all passes.
	enter()
	leave()
	// prefetch asks for the bytes at an offset from the present share, and nextShare goes on to the following one.
	prefetch(offset int)
	nextShare()
	jumpIfLess(c counter, than int, label string)
	jumpIfAtLeast(c counter, least int, label string)

	// beginPass goes to the first row, and endPass to the tokens after those of the pass.
	beginPass(tokens int)
	endPass(tokens int)
	// takeRows moves up to most rows from rowsLeft to rowsOfSum.
	takeRows(most string)
	// advance goes that many rows on, and counts them off rowsOfSum.
	advance(rows, tokens int)

	zero(register int)
	// loadRow and multiply are parts of a macro, in which k counts the rows from the present one.
	loadRow()
	multiply(token int)
	// addSums adds the partial sums to y.
	addSums(tokens int)
}

// kernel is one function of the assembly.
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

// bytesRead is how much of each row the kernel reads. Pairs have twice the sums, so narrow registers take half a row.
func (k *kernel) bytesRead() int {
	if k.paired {
		return max(k.bytes, rowBytes/2)
	}
	return rowBytes
}

// loads is the number of vectors that are read from a row.
func (k *kernel) loads() int { return k.bytesRead() / k.bytes }

// vectors is the number of vectors of float32 that they give. The low halves of pairs come first.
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

// The numbers of the vector registers. A fused kernel needs no product.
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

// row names the macro that multiplies a row by that many tokens.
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
	in.jumpIfLess(share, rowBytes+1, end) // a prompt has so many passes that one row is enough
	for offset := rowBytes; offset < k.wholeShare(); offset += rowBytes {
		in.prefetch(offset)
	}
	k.label(end)
	in.nextShare()
}

// wholeShare is what an inner loop prefetches if there is only one pass.
func (k *kernel) wholeShare() int { return unrolled * k.bytesRead() }
