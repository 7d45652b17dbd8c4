"""Finds caches that would answer in place of the policy, in a process that plays rollouts itself."""

import sys


def cache_warning() -> str:
    """DSPy 3.5.1 keeps replies under a key without the address and the API key, so rollouts would share them."""
    dspy = sys.modules.get("dspy")
    if dspy is None:
        return ""
    cache = vars(dspy).get("cache")  # DSPy makes its default cache at the first use
    if getattr(cache, "enable_memory_cache", True) or getattr(cache, "enable_disk_cache", True):
        return (
            "DSPy's cache can answer a rollout with the replies of another one, which focus does not see: "
            "call dspy.configure_cache(enable_disk_cache=False, enable_memory_cache=False)"
        )
    return ""
