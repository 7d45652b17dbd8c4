"""Prints the fields of HostPython in python.go for the Python that runs it."""

import json
import os
import site
import sys
import sysconfig
from os.path import realpath

links = []
link = sys.executable
while os.path.islink(link):
    link = os.path.normpath(os.path.join(os.path.dirname(link), os.readlink(link)))
    links.append(link)

site_packages = site.getsitepackages()
installation = {
    "Version": sys.version_info[:2],
    "Executable": sys.executable,
    "RealExecutable": realpath(sys.executable),
    "Links": links,
    "Prefix": sys.prefix,
    "BasePrefix": sys.base_prefix,
    "RealBasePrefix": realpath(sys.base_prefix),
    "Stdlib": realpath(sysconfig.get_path("stdlib")),
    "PlatLibDir": getattr(sys, "platlibdir", "lib"),
    "SitePackages": [realpath(path) for path in site_packages if os.path.isdir(path)],
    "ImportedPackages": [realpath(path) for path in sys.path if path in (*site_packages, site.USER_SITE)],
}
print(json.dumps(installation))
