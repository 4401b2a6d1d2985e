"""pip install --no-build-isolation ./src/python"""

import pathlib
import re

from setuptools import setup

header = pathlib.Path(__file__).resolve().parents[2] / "include/tally/tally.h"
found = re.search(r'define TALLY_VERSION "(.*)"', header.read_text()) if header.exists() else None

setup(name="tally", version=found[1] if found else "0",
      description="Distributed training over MPI: Tally's exchanges in programs of your own",
      packages=["tally", "tally.torch"], package_data={"tally": ["py.typed"]}, python_requires=">=3.9",
      install_requires=["numpy"])
