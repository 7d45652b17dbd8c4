// Package codetask reads the rows of data sets for code: what the model is asked, which part of its reply
// is the code, and which tests decide. It runs nothing.
//
//	columns                                    as in             tests
//	prompt, test, entry_point                  HumanEval         check(entry_point)
//	query, prompt, test, entry_point           LeetCodeDataset   check(Solution().f)
//	text or prompt, test_list                  MBPP              asserts, after test_imports and test_setup_code
//	base_input, plus_input                     HumanEval+, MBPP+ the results of canonical_solution
//	test or test_code                          KodCode, MBPP+    a program, or functions for pytest
//	instruct_prompt, complete_prompt, test     BigCodeBench      a class for unittest
//	verifier_metadata                          NeMo Gym          unit_tests, or test with entry_point
//	public_test_cases, private_test_cases      LiveCodeBench     cases; metadata.func_name names a function
//	input_output                               APPS, TACO        cases; fn_name names a function
//	verification_info                          open-r1           cases
//	reward_model.ground_truth, tests           verl and others   cases in any of these forms, or a list of asserts
//
// Invariants:
//
//  1. [Ask] shows no solution, and no test but the first of several asserts, without which nobody can
//     know the name of the function and the form of its result.
//  2. [Read] returns at least one test, or an error.
//  3. A pickle is never loaded. Of LiveCodeBench's, only the one text that it holds is cut out.
//
// The comments refer to these sources:
//
//	APPS            github.com/hendrycks/apps at 70f5c9be, eval/testing_util.py
//	LiveCodeBench   github.com/LiveCodeBench/LiveCodeBench at 16de2a1e, lcb_runner/evaluation/testing_util.py,
//	                and at 19133f21, lcb_runner/benchmarks/code_generation.py
//	HumanEval       github.com/openai/human-eval at 12d15a03, human_eval/execution.py
//	EvalPlus        evalplus 0.3.1 on PyPI
//	BigCodeBench    bigcodebench 0.2.5 on PyPI
//	KodCode         github.com/KodCode-AI/kodcode at 1d3515ba
//	LeetCodeDataset github.com/newfacade/LeetCodeDataset at 182cd19f, eval_lcd/execution.py
package codetask
