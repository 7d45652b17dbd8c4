//go:build !purego

#include "textflag.h"

// A pass multiplies the panel by up to four tokens. Its registers:
//
//	DX        the present row of the panel, whose lanes are in Y8 and Y9
//	R14       how many rows are left
//	SI, DI    the first token's place in x and in y
//	R9, R10   the bytes from there to the second and to the fourth token in x; R12 and R13 are the same in y
//	Y0 to Y7  the partial sums, two registers for each token
//	AX, BX    the next address to prefetch, and how many bytes are prefetched with each partial sum

// ONE to FOUR apply STEP to that many tokens, for the row k after the present one.
#define ONE(STEP, k)   STEP((4*k)(SI), (DI), 32(DI), Y0, Y1)
#define TWO(STEP, k)   ONE(STEP, k); STEP((4*k)(SI)(R9*1), (DI)(R12*1), 32(DI)(R12*1), Y2, Y3)
#define THREE(STEP, k) TWO(STEP, k); STEP((4*k)(SI)(R9*2), (DI)(R12*2), 32(DI)(R12*2), Y4, Y5)
#define FOUR(STEP, k)  THREE(STEP, k); STEP((4*k)(SI)(R10*1), (DI)(R13*1), 32(DI)(R13*1), Y6, Y7)

// BEGIN starts a partial sum with its first product, where tilePlain adds that to 0. The sum can then be -0 in place
// of 0. Adding it to y gives the same bits, because y is never -0.
#define BEGIN(x, yLow, yHigh, low, high) \
	VBROADCASTSS x, Y10        \
	VMULPS       Y8, Y10, low  \
	VMULPS       Y9, Y10, high

#define EXTEND(x, yLow, yHigh, low, high) \
	VBROADCASTSS x, Y10          \
	VMULPS       Y8, Y10, Y11    \
	VMULPS       Y9, Y10, Y10    \
	VADDPS       low, Y11, low   \
	VADDPS       high, Y10, high

#define FINISH(x, yLow, yHigh, low, high) \
	VADDPS  yLow, low, low    \
	VADDPS  yHigh, high, high \
	VMOVUPS low, yLow         \
	VMOVUPS high, yHigh

#define ROW(TOKENS, STEP, k) \
	VMOVUPS (64*k)(DX), Y8    \
	VMOVUPS (64*k+32)(DX), Y9 \
	TOKENS(STEP, k)

#define FIVE_ROWS(TOKENS, k) \
	ROW(TOKENS, EXTEND, k)     \
	ROW(TOKENS, EXTEND, (k+1)) \
	ROW(TOKENS, EXTEND, (k+2)) \
	ROW(TOKENS, EXTEND, (k+3)) \
	ROW(TOKENS, EXTEND, (k+4))

// PASS adds the whole partial sums of 16 rows, and then one of the rest. The other arguments are its labels.
#define PASS(TOKENS, whole, fetch, rest, row, next, end) \
	CMPQ R14, $16          \
	JLT  rest              \
whole:                     \
	XORL CX, CX            \
fetch:                     \
	PREFETCHT1 (AX)(CX*1)  \
	ADDQ $64, CX           \
	CMPQ CX, BX            \
	JLT  fetch             \
	ADDQ BX, AX            \
	ROW(TOKENS, BEGIN, 0)  \
	FIVE_ROWS(TOKENS, 1)   \
	FIVE_ROWS(TOKENS, 6)   \
	FIVE_ROWS(TOKENS, 11)  \
	TOKENS(FINISH, 0)      \
	ADDQ $64, SI           \
	ADDQ $1024, DX         \
	SUBQ $16, R14          \
	CMPQ R14, $16          \
	JGE  whole             \
rest:                      \
	TESTQ R14, R14         \
	JZ   end               \
	ROW(TOKENS, BEGIN, 0)  \
	JMP  next              \
row:                       \
	ADDQ $4, SI            \
	ADDQ $64, DX           \
	ROW(TOKENS, EXTEND, 0) \
next:                      \
	DECQ R14               \
	JNZ  row               \
	TOKENS(FINISH, 0)      \
end:

// func tileAVX2(y, w, x *float32, ys, xs, n, tokens int)
//
// Weights, keys and values of a real model do not fit into the processor's caches, and the panel behind this one is
// needed soon. So each pass prefetches an equal share of it. A prefetch beyond the last panel does not fault.
TEXT ·tileAVX2(SB), NOSPLIT, $0-56
	MOVQ y+0(FP), DI
	MOVQ x+16(FP), R11
	MOVQ tokens+48(FP), R8
	MOVQ xs+32(FP), R9
	MOVQ ys+24(FP), R12
	SHLQ $2, R9
	SHLQ $2, R12
	LEAQ (R9)(R9*2), R10
	LEAQ (R12)(R12*2), R13

	// BX is the size of 16 rows, divided by the number of passes.
	LEAQ 3(R8), CX
	SHRQ $2, CX
	MOVL $1024, AX
	XORL DX, DX
	DIVL CX
	MOVL AX, BX
	MOVQ n+40(FP), AX
	SHLQ $6, AX
	ADDQ w+8(FP), AX

pass:
	MOVQ R11, SI
	MOVQ w+8(FP), DX
	MOVQ n+40(FP), R14
	CMPQ R8, $2
	JLT  one
	JEQ  two
	CMPQ R8, $3
	JEQ  three
	PASS(FOUR, whole4, fetch4, rest4, row4, next4, end4)
	LEAQ (R11)(R9*4), R11
	LEAQ (DI)(R12*4), DI
	SUBQ $4, R8
	JNZ  pass
	JMP  done

three:
	PASS(THREE, whole3, fetch3, rest3, row3, next3, end3)
	JMP done

two:
	PASS(TWO, whole2, fetch2, rest2, row2, next2, end2)
	JMP done

one:
	PASS(ONE, whole1, fetch1, rest1, row1, next1, end1)

done:
	VZEROUPPER
	RET
