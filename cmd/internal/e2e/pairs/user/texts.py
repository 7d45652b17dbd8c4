"""A reward for each value of the key `text`. Each would get another text without the key."""


def answer(solution_str: str) -> dict[str, object]:
    return {"score": 0, "answer": solution_str}


def reply(response: str) -> dict[str, object]:
    return {"score": 0, "reply": response}


def prompt_and_reply(solution_str: str) -> dict[str, object]:
    return {"score": 0, "prompt_and_reply": solution_str}
