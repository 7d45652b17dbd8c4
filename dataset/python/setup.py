"""Finds the package also where the link `focus_rollouts` is a plain file, as after pip has unpacked a zip archive."""

import os
import sys

from setuptools import setup

folders = [folder for folder in (".", "../../python") if os.path.isdir(f"{folder}/focus_rollouts")]
if not folders:
    sys.exit("dataset/python only links to the package. Copy the folder python instead, or copy this one with `cp -rL`")
setup(package_dir={"": folders[0]})
