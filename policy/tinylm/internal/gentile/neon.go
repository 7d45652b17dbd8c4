package main

// arm writes a matrix kernel for NEON. Its general registers:
//
//	R0, R1      the first token of the pass in y and in x
//	R2, R3      the bytes of a row of y and of x
//	R4          the present row of the panel
//	R5, R6      the next address to prefetch, and the share
//	R7, R8, R9  the counters
//	R10 to R15  the present place in x of each token
type arm struct{ *kernel }

func newARM(k *kernel) instructions { return arm{k} }

// Go's assembler does not know these NEON instructions, so they are written as their 32-bit encodings.
const (
	fadd = 0x4e20d400 // FADD Vd.4S, Vn.4S, Vm.4S
	fmul = 0x4f809000 // FMUL Vd.4S, Vn.4S, Vm.S[0]
	fmla = 0x4f801000 // FMLA Vd.4S, Vn.4S, Vm.S[0]
)

func (a arm) word(operation, d, n, m int) {
	name := map[int]string{fadd: "FADD", fmul: "FMUL", fmla: "FMLA"}[operation]
	a.emitf("WORD $%#x /* %s V%d, V%d, V%d */", operation|m<<16|n<<5|d, name, m, n, d)
}

func (arm) counter(c counter) string {
	return [...]string{tokensLeft: "R7", rowsLeft: "R8", rowsOfSum: "R9", share: "R6"}[c]
}

func (arm) place(token int) int { return 10 + token }

func (a arm) enter() {
	if a.paired {
		a.emitf("MOVD $const_highHalf, R6")
		a.emitf("VDUP R6, V%d.S4", a.highMask())
	}
	a.emitf("MOVD y+0(FP), R0")
	a.emitf("MOVD next+16(FP), R5")
	a.emitf("MOVD x+24(FP), R1")
	a.emitf("MOVD ys+32(FP), R2")
	a.emitf("MOVD xs+40(FP), R3")
	a.emitf("MOVD tokens+56(FP), R7")
	a.emitf("LSL $2, R2")
	a.emitf("LSL $2, R3")

	a.emitf("MOVD $%d, R6", a.wholeShare())
	a.jumpIfLess(tokensLeft, a.mostTokens()+1, "entered")
	a.emitf("ADD $%d, R7, R6", a.wholeShare()*a.mostTokens()-1)
	a.emitf("UDIV R7, R6")
	a.label("entered")
}

func (a arm) leave() { a.emitf("RET") }

func (a arm) jumpIfLess(c counter, than int, label string) {
	a.emitf("CMP $%d, %s", than, a.counter(c))
	a.emitf("BLT %s", label)
}

func (a arm) jumpIfAtLeast(c counter, least int, label string) {
	a.emitf("CMP $%d, %s", least, a.counter(c))
	a.emitf("BGE %s", label)
}

func (a arm) beginPass(tokens int) {
	a.emitf("MOVD w+8(FP), R4")
	a.emitf("MOVD n+48(FP), R8")
	a.emitf("MOVD R1, R%d", a.place(0))
	for token := 1; token < tokens; token++ {
		a.emitf("ADD R3, R%d, R%d", a.place(token-1), a.place(token))
	}
}

func (a arm) endPass(tokens int) {
	a.emitf("MOVD $%d, R9", tokens)
	a.emitf("MADD R9, R0, R2, R0")
	a.emitf("MADD R9, R1, R3, R1")
	a.emitf("SUB R9, R7")
}

func (a arm) takeRows(most string) {
	a.emitf("MOVD %s, R9", most)
	a.emitf("CMP R9, R8")
	a.emitf("CSEL LT, R8, R9, R9")
	a.emitf("SUB R9, R8")
}

func (a arm) advance(rows, tokens int) {
	a.emitf("ADD $%d, R4", rows*rowBytes)
	for token := range tokens {
		a.emitf("ADD $%d, R%d", rows*4, a.place(token))
	}
	a.emitf("SUB $%d, R9", rows)
}

func (a arm) zero(register int) { a.emitf("VMOVI $0, V%d.B16", register) }

func (a arm) prefetch(offset int) { a.emitf("PRFM %d(R5), PLDL2KEEP", offset) }
func (a arm) nextShare()          { a.emitf("ADD R6, R5") }

func (a arm) loadRow() {
	for i := range a.loads() {
		low := a.weight(i)
		a.emitf("FMOVQ (%d*k+%d)(R4), F%d", rowBytes, i*a.bytes, low)
		if a.paired {
			a.emitf("VAND V%d.B16, V%d.B16, V%d.B16", a.highMask(), low, a.weight(a.loads()+i))
			a.emitf("VSHL $16, V%d.S4, V%d.S4", low, low)
		}
	}
}

func (a arm) multiply(token int) {
	a.emitf("FMOVS (4*k)(R%d), F%d", a.place(token), a.input())
	for v := range a.vectors() {
		sum := a.sum(token, v)
		if a.fused {
			a.word(fmla, sum, a.weight(v), a.input())
			continue
		}
		a.word(fmul, a.product(), a.weight(v), a.input())
		a.word(fadd, sum, sum, a.product())
	}
}

func (a arm) addSums(tokens int) {
	a.emitf("MOVD R0, R9") // the register of rowsOfSum is free at this point
	for token := range tokens {
		if token > 0 {
			a.emitf("ADD R2, R9")
		}
		for v := range a.vectors() {
			sum := a.sum(token, v)
			a.emitf("FMOVQ %d(R9), F%d", a.offset(v), a.input())
			a.word(fadd, sum, sum, a.input())
			a.emitf("FMOVQ F%d, %d(R9)", sum, a.offset(v))
		}
	}
}
