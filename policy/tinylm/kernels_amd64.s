//go:build !purego

#include "textflag.h"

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
