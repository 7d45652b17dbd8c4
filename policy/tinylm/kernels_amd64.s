//go:build !purego

#include "textflag.h"

// func tileAVX512(y, w, x *float32, ys, xs, n, tokens int)
//
// Four tokens a pass, one register of sums each. Where fewer are left, the last one takes the free places too: it is
// computed and stored more than once, with the same values. Clearing a Y register clears all of its Z register.
TEXT ·tileAVX512(SB), NOSPLIT, $0-56
	MOVQ y+0(FP), DI
	MOVQ x+16(FP), SI
	MOVQ tokens+48(FP), R8

tokens:
	// x[t+1…t+3] begin R9, R10, R11 bytes after x[t]; y[t+1…t+3] begin R12, R13, BX bytes after y[t].
	MOVQ    xs+32(FP), R9
	MOVQ    ys+24(FP), R12
	SHLQ    $2, R9
	SHLQ    $2, R12
	LEAQ    (R9)(R9*1), R10
	LEAQ    (R12)(R12*1), R13
	LEAQ    (R10)(R9*1), R11
	LEAQ    (R13)(R12*1), BX
	XORQ    DX, DX
	CMPQ    R8, $2
	CMOVQLT DX, R9
	CMOVQLT DX, R12
	CMPQ    R8, $3
	CMOVQLT R9, R10
	CMOVQLT R12, R13
	CMPQ    R8, $4
	CMOVQLT R10, R11
	CMOVQLT R13, BX
	MOVQ    w+8(FP), DX
	MOVQ    n+40(FP), R14

sum:
	MOVQ    $16, CX // partial
	CMPQ    R14, CX
	CMOVQLT R14, CX
	SUBQ    CX, R14
	VXORPS  Y0, Y0, Y0
	VXORPS  Y1, Y1, Y1
	VXORPS  Y2, Y2, Y2
	VXORPS  Y3, Y3, Y3

product:
	VMOVUPS     (DX), Z8
	PREFETCHT0  2048(DX)
	VMULPS.BCST (SI), Z8, Z4
	VMULPS.BCST (SI)(R9*1), Z8, Z5
	VMULPS.BCST (SI)(R10*1), Z8, Z6
	VMULPS.BCST (SI)(R11*1), Z8, Z7
	VADDPS      Z4, Z0, Z0
	VADDPS      Z5, Z1, Z1
	VADDPS      Z6, Z2, Z2
	VADDPS      Z7, Z3, Z3
	ADDQ        $4, SI
	ADDQ        $64, DX
	DECQ        CX
	JNZ         product

	// Everything is read before anything is stored: places may be the same.
	VADDPS  (DI), Z0, Z0
	VADDPS  (DI)(R12*1), Z1, Z1
	VADDPS  (DI)(R13*1), Z2, Z2
	VADDPS  (DI)(BX*1), Z3, Z3
	VMOVUPS Z0, (DI)
	VMOVUPS Z1, (DI)(R12*1)
	VMOVUPS Z2, (DI)(R13*1)
	VMOVUPS Z3, (DI)(BX*1)
	TESTQ   R14, R14
	JNZ     sum

	// SI is n elements into its row. The next token is four rows on.
	MOVQ xs+32(FP), R9
	SHLQ $2, R9
	SUBQ n+40(FP), R9
	LEAQ (SI)(R9*4), SI
	MOVQ ys+24(FP), R12
	SHLQ $4, R12
	ADDQ R12, DI
	SUBQ $4, R8
	JGT  tokens
	VZEROUPPER
	RET

// func tileSSE2(y, w, x *float32, ys, xs, n, tokens int)
//
// The same with two tokens a pass, four registers of sums each.
TEXT ·tileSSE2(SB), NOSPLIT, $0-56
	MOVQ y+0(FP), DI
	MOVQ x+16(FP), SI
	MOVQ tokens+48(FP), R8

tokens:
	// x[t+1] begins R9 bytes after x[t], y[t+1] begins R12 bytes after y[t].
	MOVQ    xs+32(FP), R9
	MOVQ    ys+24(FP), R12
	SHLQ    $2, R9
	SHLQ    $2, R12
	XORQ    DX, DX
	CMPQ    R8, $2
	CMOVQLT DX, R9
	CMOVQLT DX, R12
	MOVQ    w+8(FP), DX
	MOVQ    n+40(FP), R14

sum:
	MOVQ    $16, CX // partial
	CMPQ    R14, CX
	CMOVQLT R14, CX
	SUBQ    CX, R14
	XORPS   X0, X0
	XORPS   X1, X1
	XORPS   X2, X2
	XORPS   X3, X3
	XORPS   X4, X4
	XORPS   X5, X5
	XORPS   X6, X6
	XORPS   X7, X7

product:
	MOVSS  (SI), X8
	SHUFPS $0, X8, X8
	MOVSS  (SI)(R9*1), X9
	SHUFPS $0, X9, X9
	MOVUPS 0(DX), X10
	MOVAPS X10, X11
	MULPS  X8, X10
	MULPS  X9, X11
	ADDPS  X10, X0
	ADDPS  X11, X4
	MOVUPS 16(DX), X10
	MOVAPS X10, X11
	MULPS  X8, X10
	MULPS  X9, X11
	ADDPS  X10, X1
	ADDPS  X11, X5
	MOVUPS 32(DX), X10
	MOVAPS X10, X11
	MULPS  X8, X10
	MULPS  X9, X11
	ADDPS  X10, X2
	ADDPS  X11, X6
	MOVUPS 48(DX), X10
	MOVAPS X10, X11
	MULPS  X8, X10
	MULPS  X9, X11
	ADDPS  X10, X3
	ADDPS  X11, X7
	ADDQ   $4, SI
	ADDQ   $64, DX
	DECQ   CX
	JNZ    product

	// Everything is read before anything is stored: places may be the same.
	MOVUPS 0(DI), X8
	ADDPS  X8, X0
	MOVUPS 16(DI), X9
	ADDPS  X9, X1
	MOVUPS 32(DI), X10
	ADDPS  X10, X2
	MOVUPS 48(DI), X11
	ADDPS  X11, X3
	MOVUPS 0(DI)(R12*1), X8
	ADDPS  X8, X4
	MOVUPS 16(DI)(R12*1), X9
	ADDPS  X9, X5
	MOVUPS 32(DI)(R12*1), X10
	ADDPS  X10, X6
	MOVUPS 48(DI)(R12*1), X11
	ADDPS  X11, X7
	MOVUPS X0, 0(DI)
	MOVUPS X1, 16(DI)
	MOVUPS X2, 32(DI)
	MOVUPS X3, 48(DI)
	MOVUPS X4, 0(DI)(R12*1)
	MOVUPS X5, 16(DI)(R12*1)
	MOVUPS X6, 32(DI)(R12*1)
	MOVUPS X7, 48(DI)(R12*1)
	TESTQ  R14, R14
	JNZ    sum

	// SI is n elements into its row. The next token is two rows on.
	MOVQ xs+32(FP), R9
	SHLQ $1, R9
	SUBQ n+40(FP), R9
	LEAQ (SI)(R9*4), SI
	MOVQ ys+24(FP), R12
	SHLQ $3, R12
	ADDQ R12, DI
	SUBQ $2, R8
	JGT  tokens
	RET

// EXP sets Y0 to exp32(Y0), with the table of constants at R8. It uses Y1 to Y4.
#define EXP \
	VMOVUPS   (R8), Y1 /* expHigh */ \
	VCMPPS    $0x16, 32(R8), Y0, Y4 /* not x <= expLow, true for NaN */ \
	VMINPS    Y0, Y1, Y0           \
	VMULPS    64(R8), Y0, Y1 /* log2e */ \
	VADDPS    96(R8), Y1, Y1 /* expRound: Y1 is whole */ \
	VSUBPS    96(R8), Y1, Y2 /* n */ \
	VMULPS    128(R8), Y2, Y3 /* ln2Hi */ \
	VSUBPS    Y3, Y0, Y3           \
	VMULPS    160(R8), Y2, Y2 /* ln2Lo */ \
	VSUBPS    Y2, Y3, Y3 /* r */ \
	VMULPS    192(R8), Y3, Y2 /* the polynomial */ \
	VADDPS    224(R8), Y2, Y2      \
	VMULPS    Y3, Y2, Y2           \
	VADDPS    256(R8), Y2, Y2      \
	VMULPS    Y3, Y2, Y2           \
	VADDPS    288(R8), Y2, Y2      \
	VMULPS    Y3, Y2, Y2           \
	VADDPS    320(R8), Y2, Y2      \
	VMULPS    Y3, Y2, Y2           \
	VADDPS    352(R8), Y2, Y2      \
	VMULPS    Y3, Y2, Y2           \
	VADDPS    384(R8), Y2, Y2      \
	VMULPS    Y3, Y2, Y2           \
	VADDPS    384(R8), Y2, Y2      \
	VPSLLD    $23, Y1, Y1 /* 2^n */ \
	VPADDD    384(R8), Y1, Y1      \
	VMULPS    Y1, Y2, Y0           \
	VANDPS    Y4, Y0, Y0

// func softmaxVector(s *float32, n int, scale float32, table *[13][8]float32) float32
TEXT ·softmaxVector(SB), NOSPLIT, $0-36
	MOVQ         s+0(FP), SI
	MOVQ         n+8(FP), CX
	VBROADCASTSS scale+16(FP), Y6
	MOVQ         table+24(FP), R8
	LEAQ         (SI)(CX*4), DI // the end
	MOVL         $0xff800000, AX // -Inf
	VMOVD        AX, X5
	VPBROADCASTD X5, Y5
	MOVQ         SI, DX

top:
	VMOVUPS (DX), Y0
	VMAXPS  Y5, Y0, Y5 // the old one where the new one is NaN
	ADDQ    $32, DX
	CMPQ    DX, DI
	JNE     top

	VEXTRACTF128 $1, Y5, X0
	VMAXPS       X5, X0, X5
	VPERMILPS    $0x4e, X5, X0
	VMAXPS       X5, X0, X5
	VPERMILPS    $0xb1, X5, X0
	VMAXPS       X5, X0, X5
	VBROADCASTSS X5, Y5
	VXORPS       Y7, Y7, Y7

exp:
	VMOVUPS (SI), Y0
	VSUBPS  Y5, Y0, Y0
	VMULPS  Y6, Y0, Y0
	EXP
	VMOVUPS Y0, (SI)
	VADDPS  Y0, Y7, Y7
	ADDQ    $32, SI
	CMPQ    SI, DI
	JNE     exp

	VEXTRACTF128 $1, Y7, X0
	VADDPS       X0, X7, X7
	VPERMILPS    $0x4e, X7, X0
	VADDPS       X0, X7, X7
	VPERMILPS    $0xb1, X7, X0
	VADDPS       X0, X7, X7
	VMOVSS       X7, ret+32(FP)
	VZEROUPPER
	RET

// func gateVector(y, a, b *float32, n int, table *[13][8]float32)
TEXT ·gateVector(SB), NOSPLIT, $0-40
	MOVQ y+0(FP), DI
	MOVQ a+8(FP), SI
	MOVQ b+16(FP), DX
	MOVQ n+24(FP), CX
	MOVQ table+32(FP), R8
	VXORPS Y5, Y5, Y5

gate:
	VMOVUPS (SI), Y6
	VSUBPS  Y6, Y5, Y0
	EXP
	VADDPS  384(R8), Y0, Y0
	VDIVPS  Y0, Y6, Y0
	VMULPS  (DX), Y0, Y0
	VMOVUPS Y0, (DI)
	ADDQ    $32, SI
	ADDQ    $32, DX
	ADDQ    $32, DI
	SUBQ    $8, CX
	JNE     gate
	VZEROUPPER
	RET
