package main

import "fmt"

// x86 writes a matrix kernel for SSE2, AVX2 or AVX-512. Its general registers:
//
//	DI, R11            the first token of the pass in y and in x
//	R12, R9            the bytes of a row of y and of x
//	DX                 the present row of the panel
//	BX, AX             the next address to prefetch, and the share
//	R8, R14, CX        the counters
//	SI, R10, R13, R15  the present place in x of every second token
type x86 struct{ *kernel }

func newX86(k *kernel) instructions { return x86{k} }

func (x86) counter(c counter) string {
	return [...]string{tokensLeft: "R8", rowsLeft: "R14", rowsOfSum: "CX", share: "AX"}[c]
}

func (x86) place(token int) string { return [...]string{"SI", "R10", "R13", "R15"}[token/2] }

func (a x86) isSSE() bool    { return a.bytes == 16 }
func (a x86) isAVX512() bool { return a.bytes == 64 }

func (a x86) vector(n int) string {
	return fmt.Sprint(map[int]string{16: "X", 32: "Y", 64: "Z"}[a.bytes], n)
}

func (a x86) move(from, to string) {
	if a.isSSE() {
		a.emitf("MOVUPS %s, %s", from, to)
		return
	}
	a.emitf("VMOVUPS %s, %s", from, to)
}

// compute sets the register `to` to the result of an operation, which has its name in SSE.
func (a x86) compute(operation, operand string, from, to int) {
	if !a.isSSE() {
		a.emitf("V%s %s, %s, %s", operation, operand, a.vector(from), a.vector(to))
		return
	}
	if from != to {
		a.move(a.vector(from), a.vector(to))
	}
	a.emitf("%s %s, %s", operation, operand, a.vector(to))
}

func (a x86) broadcast(from string, to int) {
	if a.isSSE() {
		a.emitf("MOVSS %s, X%d", from, to)
		a.emitf("SHUFPS $0, X%d, X%d", to, to)
		return
	}
	a.emitf("VBROADCASTSS %s, %s", from, a.vector(to))
}

func (a x86) enter() {
	if a.paired {
		a.emitf("MOVL $const_highHalf, AX")
		a.emitf("MOVQ AX, X0")
		a.broadcast("X0", a.highMask())
	}
	a.emitf("MOVQ y+0(FP), DI")
	a.emitf("MOVQ next+16(FP), BX")
	a.emitf("MOVQ x+24(FP), R11")
	a.emitf("MOVQ ys+32(FP), R12")
	a.emitf("MOVQ xs+40(FP), R9")
	a.emitf("MOVQ tokens+56(FP), R8")
	a.emitf("SHLQ $2, R12")
	a.emitf("SHLQ $2, R9")

	a.emitf("MOVL $%d, AX", a.wholeShare())
	a.jumpIfLess(tokensLeft, a.mostTokens()+1, "entered")
	a.emitf("LEAL %d(R8), AX", a.wholeShare()*a.mostTokens()-1)
	a.emitf("XORL DX, DX")
	a.emitf("DIVL R8")
	a.label("entered")
}

func (a x86) leave() {
	if !a.isSSE() {
		a.emitf("VZEROUPPER")
	}
	a.emitf("RET")
}

func (a x86) jumpIfLess(c counter, than int, label string) {
	a.emitf("CMPQ %s, $%d", a.counter(c), than)
	a.emitf("JLT %s", label)
}

func (a x86) jumpIfAtLeast(c counter, least int, label string) {
	a.emitf("CMPQ %s, $%d", a.counter(c), least)
	a.emitf("JGE %s", label)
}

func (a x86) beginPass(tokens int) {
	a.emitf("MOVQ w+8(FP), DX")
	a.emitf("MOVQ n+48(FP), R14")
	a.emitf("MOVQ R11, SI")
	for token := 2; token < tokens; token += 2 {
		a.emitf("LEAQ (%s)(R9*2), %s", a.place(token-2), a.place(token))
	}
}

func (a x86) endPass(tokens int) {
	a.emitf("IMUL3Q $%d, R9, CX", tokens)
	a.emitf("ADDQ CX, R11")
	a.emitf("IMUL3Q $%d, R12, CX", tokens)
	a.emitf("ADDQ CX, DI")
	a.emitf("SUBQ $%d, R8", tokens)
}

func (a x86) takeRows(most string) {
	a.emitf("MOVQ %s, CX", most)
	a.emitf("CMPQ R14, CX")
	a.emitf("CMOVQLT R14, CX")
	a.emitf("SUBQ CX, R14")
}

func (a x86) advance(rows, tokens int) {
	a.emitf("ADDQ $%d, DX", rows*rowBytes)
	for token := 0; token < tokens; token += 2 {
		a.emitf("ADDQ $%d, %s", rows*4, a.place(token))
	}
	a.emitf("SUBQ $%d, CX", rows)
}

func (a x86) zero(register int) { a.compute("XORPS", a.vector(register), register, register) }

func (a x86) prefetch(offset int) { a.emitf("PREFETCHT1 %d(BX)", offset) }
func (a x86) nextShare()          { a.emitf("ADDQ AX, BX") }

func (a x86) loadRow() {
	shift := "PSLLD"
	if a.isSSE() {
		shift = "PSLLL"
	}
	for i := range a.loads() {
		low := a.weight(i)
		a.move(fmt.Sprintf("(%d*k+%d)(DX)", rowBytes, i*a.bytes), a.vector(low))
		if a.paired {
			a.compute("ANDPS", a.vector(a.highMask()), low, a.weight(a.loads()+i))
			a.compute(shift, "$16", low, low)
		}
	}
}

func (a x86) multiply(token int) {
	input := "(4*k)(" + a.place(token) + ")"
	indexed := token%2 == 1
	if indexed {
		input += "(R9*1)"
	}
	suffix := ""
	if a.isAVX512() && !indexed {
		// A broadcast from memory inside the instruction saves an instruction and costs a load. Used for every second
		// token, neither instructions nor loads hold up the arithmetic.
		suffix = ".BCST"
	} else {
		a.broadcast(input, a.input())
		input = a.vector(a.input())
	}
	for v := range a.vectors() {
		sum := a.sum(token, v)
		if a.fused {
			a.compute("FMADD231PS"+suffix, input, a.weight(v), sum)
			continue
		}
		a.compute("MULPS"+suffix, input, a.weight(v), a.product())
		a.compute("ADDPS", a.vector(a.product()), sum, sum)
	}
}

func (a x86) addSums(tokens int) {
	a.emitf("MOVQ DI, CX") // the register of rowsOfSum is free at this point
	for token := range tokens {
		if token > 0 {
			a.emitf("ADDQ R12, CX")
		}
		for v := range a.vectors() {
			a.addTo(fmt.Sprintf("%d(CX)", a.offset(v)), a.sum(token, v))
		}
	}
}

func (a x86) addTo(address string, sum int) {
	total := address
	if a.isSSE() { // the arithmetic of SSE can read only aligned memory
		total = a.vector(a.input())
		a.move(address, total)
	}
	a.compute("ADDPS", total, sum, sum)
	a.move(a.vector(sum), address)
}
