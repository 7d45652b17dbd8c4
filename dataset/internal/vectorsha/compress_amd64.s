#include "textflag.h"

// The names are those of FIPS 180-4, section 6.2.2. With e[t] and a[t] for e and a before round t:
//
//	e[t+1] = Σ1(e[t]) + Ch(e[t], e[t-1], e[t-2])  + a[t-3] + e[t-3] + W[t] + K[t]
//	a[t+1] = Σ0(a[t]) + Maj(a[t], a[t-1], a[t-2]) + e[t+1] - a[t-3]
//
// Both have the same shape, so one step computes them in two lanes of V[t] = (e[t], a[t-2]).
// Because a is two rounds behind, each lane finds what it needs of the other one in V[t-1].
// So a block takes 66 steps. The first two write only e, and the last two only a.
//
// No register is wider than 256 bits, because wider ones lower the clock of these processors.

#define E_LANE K1
#define A_LANE K2
#define BOTH   K3

// Truth tables for VPTERNLOGD.
#define XOR $0x96
#define CH  $0xca
#define MAJ $0xe8

// The frame has 64 rows of W, and then from SUMS on 66 rows of W + K. A row has a word for each of eight blocks.
// The last two rows are only read into a lane that is dropped.
#define ROW  32
#define SUMS 2048

// STEP replaces v3 = V[t-3] by V[t+1]. v0 is V[t].
#define STEP(v0, v1, v2, v3, t, lanes) \
	VPSIGND     X11, v3, X4;                   \
	VPADDD.BCST ((t)*ROW)(BX), X4, E_LANE, X4; \
	VPSHUFD     $0xb1, v1, X5;                 \
	VPADDD      X5, X4, X4;                    \
	VMOVDQA     v0, X5;                        \
	VPTERNLOGD  CH, v2, v1, E_LANE, X5;        \
	VPRORVD     X12, v0, X6;                   \
	VPRORVD     X13, v0, X7;                   \
	VPTERNLOGD  MAJ, v2, v1, A_LANE, X5;       \
	VPRORVD     X14, v0, X8;                   \
	VPADDD      X5, X4, X4;                    \
	VPTERNLOGD  XOR, X8, X7, X6;               \
	VPADDD      X6, X4, lanes, v3

// SIGMA leaves σ0 or σ1 of a row in out.
#define SIGMA(row, first, second, shift, out) \
	VMOVDQA    row, Y2;        \
	VPRORD     first, Y2, out; \
	VPRORD     second, Y2, Y3; \
	VPSRLD     shift, Y2, Y2;  \
	VPTERNLOGD XOR, Y2, Y3, out

// LOAD reads four words of a block, and those of the block four places later.
#define LOAD(block, x, y) \
	VMOVDQU     (block*64)(SI), x;            \
	VINSERTI128 $1, (block*64+256)(SI), y, y; \
	VPSHUFB     Y8, y, y

// STORE writes the next row of W and of W + K.
#define STORE(y) \
	VMOVDQA     y, (BX);     \
	VPADDD.BCST (DX), y, y;  \
	VMOVDQA     y, SUMS(BX); \
	ADDQ        $ROW, BX;    \
	ADDQ        $4, DX

// GET and PUT move two words of the state, by their numbers.
#define GET(e, a, v) \
	VMOVD   (e*4)(DI), v; \
	VPINSRD $1, (a*4)(DI), v, v

#define PUT(e, a, v) \
	VMOVD   v, (e*4)(DI); \
	VPEXTRD $1, v, (a*4)(DI)

DATA bigEndian<>+0(SB)/8, $0x0405060700010203
DATA bigEndian<>+8(SB)/8, $0x0c0d0e0f08090a0b
GLOBL bigEndian<>(SB), RODATA|NOPTR, $16

// The signs of V[t-3], and the three rotations of Σ1 and Σ0.
DATA pairs<>+0(SB)/4, $1
DATA pairs<>+4(SB)/4, $-1
DATA pairs<>+8(SB)/4, $6
DATA pairs<>+12(SB)/4, $2
DATA pairs<>+16(SB)/4, $11
DATA pairs<>+20(SB)/4, $13
DATA pairs<>+24(SB)/4, $25
DATA pairs<>+28(SB)/4, $22
GLOBL pairs<>(SB), RODATA|NOPTR, $32

// func compress(state *[8]uint32, group *[512]byte, blocks int, k *[64]uint32)
TEXT ·compress(SB), 0, $4192-32
	MOVQ state+0(FP), DI
	MOVQ group+8(FP), SI
	MOVQ blocks+16(FP), R9
	MOVQ k+24(FP), DX
	LEAQ 31(SP), R8
	ANDQ $-32, R8
	MOVQ R8, BX

	VBROADCASTI128 bigEndian<>(SB), Y8
	MOVQ           $4, CX

transpose:
	LOAD(0, X0, Y0)
	LOAD(1, X1, Y1)
	LOAD(2, X2, Y2)
	LOAD(3, X3, Y3)
	VPUNPCKLDQ  Y1, Y0, Y4
	VPUNPCKHDQ  Y1, Y0, Y5
	VPUNPCKLDQ  Y3, Y2, Y6
	VPUNPCKHDQ  Y3, Y2, Y7
	VPUNPCKLQDQ Y6, Y4, Y0
	VPUNPCKHQDQ Y6, Y4, Y1
	VPUNPCKLQDQ Y7, Y5, Y2
	VPUNPCKHQDQ Y7, Y5, Y3
	STORE(Y0)
	STORE(Y1)
	STORE(Y2)
	STORE(Y3)
	ADDQ        $16, SI
	DECQ        CX
	JNZ         transpose

	MOVQ $48, CX

schedule:
	SIGMA((-15*ROW)(BX), $7, $18, $3, Y0)
	SIGMA((-2*ROW)(BX), $17, $19, $10, Y1)
	VPADDD (-16*ROW)(BX), Y0, Y0
	VPADDD (-7*ROW)(BX), Y0, Y0
	VPADDD Y1, Y0, Y0
	STORE(Y0)
	DECQ   CX
	JNZ    schedule

	MOVL  $1, AX
	KMOVW AX, E_LANE
	MOVL  $2, AX
	KMOVW AX, A_LANE
	KORW  E_LANE, A_LANE, BOTH
	VMOVQ pairs<>+0(SB), X11
	VMOVQ pairs<>+8(SB), X12
	VMOVQ pairs<>+16(SB), X13
	VMOVQ pairs<>+24(SB), X14

	// a and b wait in the lanes that the first two steps do not write.
	GET(4, 2, X0)
	GET(5, 3, X1)
	GET(6, 0, X2)
	GET(7, 1, X3)

block:
	PREFETCHT0 448(SI) // a block of the next group
	ADDQ       $64, SI

	VMOVDQA32 X0, X16
	VMOVDQA32 X1, X17
	VMOVDQA32 X2, X18
	VMOVDQA32 X3, X19
	LEAQ      SUMS(R8), BX
	STEP(X0, X1, X2, X3, 0, E_LANE)
	STEP(X3, X0, X1, X2, 1, E_LANE)
	MOVQ      $15, CX

steps:
	STEP(X2, X3, X0, X1, 2, BOTH)
	STEP(X1, X2, X3, X0, 3, BOTH)
	STEP(X0, X1, X2, X3, 4, BOTH)
	STEP(X3, X0, X1, X2, 5, BOTH)
	ADDQ $(4*ROW), BX
	DECQ CX
	JNZ  steps

	STEP(X2, X3, X0, X1, 2, BOTH)
	STEP(X1, X2, X3, X0, 3, BOTH)
	STEP(X0, X1, X2, X3, 4, A_LANE)
	STEP(X3, X0, X1, X2, 5, A_LANE)
	VPADDD X16, X0, X0
	VPADDD X17, X1, X1
	VPADDD X18, X2, X2
	VPADDD X19, X3, X3
	ADDQ   $4, R8
	DECQ   R9
	JNZ    block

	PUT(4, 2, X0)
	PUT(5, 3, X1)
	PUT(6, 0, X2)
	PUT(7, 1, X3)
	VZEROUPPER
	RET
