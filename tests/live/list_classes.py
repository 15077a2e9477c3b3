"""Prints the classes that each live test file runs, as JSON."""
import importlib
import json
import unittest
from pathlib import Path


def cases(suite):
    for member in suite:
        yield from cases(member) if isinstance(member, unittest.TestSuite) else [member]


def classes(file):
    module = importlib.import_module(file.stem)
    loaded = {type(case) for case in cases(unittest.defaultTestLoader.loadTestsFromModule(module))}
    return [name for name, value in vars(module).items() if isinstance(value, type) and value in loaded]


if __name__ == "__main__":
    print(json.dumps({str(file): classes(file) for file in sorted(Path(__file__).resolve().parent.glob("*_test.py"))}))
