"""create_environment.py PREFIX SPEC...: installs conda-forge packages with py-rattler, for systems without conda."""

import asyncio
import os
import sys

import rattler


async def create(prefix: str, specs: list[str]) -> None:
    records = await rattler.solve(["conda-forge"], specs, virtual_packages=rattler.VirtualPackage.detect())
    await rattler.install(records, prefix, show_progress=False)


asyncio.run(create(sys.argv[1], sys.argv[2:]))
os._exit(0)  # py-rattler's threads can abort the process while Python shuts down
