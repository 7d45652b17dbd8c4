"""Gives 1 if the agent's output is an expression with the right value."""

import ast
import operator

OPERATIONS = {ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.Div: operator.truediv}


def score(response: str, answer: int) -> bool:
    # Python's eval would run any code that the model wrote, with your rights.
    return value(ast.parse(response.strip(), mode="eval").body) == answer


def value(node: ast.expr) -> float:
    if isinstance(node, ast.Constant) and type(node.value) is int:
        return node.value
    if isinstance(node, ast.BinOp) and type(node.op) in OPERATIONS:
        return float(OPERATIONS[type(node.op)](value(node.left), value(node.right)))
    raise ValueError(f"{ast.unparse(node)} is not arithmetic")
