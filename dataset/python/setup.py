"""Finds the package also where the link `focus_rollouts` is a plain file, as after pip has unpacked a zip archive."""

import os
import sys

from setuptools import setup

if os.path.isdir("focus_rollouts"):
    setup()
elif os.path.isdir("../../python/focus_rollouts"):
    setup(package_dir={"": "../../python"})
else:
    sys.exit("dataset/python only links to the package. Copy the folder python instead, or copy this one with `cp -rL`")
