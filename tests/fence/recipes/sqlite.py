# SPDX-License-Identifier: Apache-2.0
"""Runs SQL in the SQLite database "db", commits, and prints the rows of the last statement.

usage: sqlite.py SQL [PARAMETER...]

A parameter is NAME=VALUE, or =VALUE to bind it by its position. A value that is a decimal
number is bound as an integer. Exits with 80 if a statement with parameters changes no row.
"""
import sqlite3
import sys


def typed(text):
    is_number = text.lstrip("-").isdecimal() and str(int(text)) == text
    return int(text) if is_number and abs(int(text)) < 2**63 else text


*first, last = [part for part in sys.argv[1].split(";\n") if part.strip()]
pairs = [argument.split("=", 1) for argument in sys.argv[2:]]
by_name = {name: typed(value) for name, value in pairs if name}
by_position = [typed(value) for _, value in pairs]

# Connect without a busy timeout, so that only the one that the recipe sets has an effect.
with sqlite3.connect("db", timeout=0) as db:
    db.execute("PRAGMA synchronous = OFF")
    for statement in first:
        db.execute(statement)
    rows = db.execute(last, by_name or by_position).fetchall()
for row in rows:
    print(*row)
sys.exit(80 if pairs and db.total_changes == 0 else 0)
