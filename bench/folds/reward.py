def score(response: str, facts: list[str]) -> float:
    return float(all(fact.lower() in response.lower() for fact in facts))
