"""Exits with 0 if solution.py passes tests.py in the current folder, without any code of focus."""

import subprocess
import sys
from pathlib import Path

reply = Path("solution.py").read_text()
tests = Path("tests.py").read_text()
if "solution" in tests:
    command = ["-m", "pytest", "-q", "tests.py"]
else:
    # Since Python 3.14, a new process would run the tests again, which no reply can prevent.
    forks = "import multiprocessing; multiprocessing.set_start_method('fork')\n" if "multiprocessing" in reply else ""
    Path("both.py").write_text(forks + reply + "\n" + tests)
    command = ["-m", "unittest", "both"] if "unittest" in tests else ["both.py"]
sys.exit(subprocess.run([sys.executable, *command], check=False).returncode)
