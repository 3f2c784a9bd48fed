# SPDX-License-Identifier: Apache-2.0
"""Draws the rows of `tests/bench/scale curve` on standard input as SVG."""
import math
import sys

rows = [[float(cell.split(",")[0]) for cell in line.split("|")[1:8]] for line in sys.stdin]
top = 20 * math.ceil(max(max(row[3:]) for row in rows) / 20)


def x(load):
    return round(60 + 440 * load / rows[-1][0])


def y(ms):
    return round(260 - 230 * ms / top)


print('<!-- SPDX-License-Identifier: Apache-2.0 -->\n'
      '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 640 310" font-family="sans-serif" '
      'font-size="12">\n<rect width="640" height="310" fill="white"/>\n'
      '<text x="280" y="300" text-anchor="middle">renewals a second</text>')
for ms in range(0, top + 1, top // 4):
    print(f'<path d="M60 {y(ms)}H500" stroke="#ddd"/>'
          f'<text x="54" y="{y(ms) + 4}" text-anchor="end">{ms} ms</text>')
for row in rows:
    print(f'<text x="{x(row[0])}" y="278" text-anchor="middle">{row[0]:,.0f}</text>')
for n, name in enumerate(["renewal p50", "renewal p99", "grant p50", "grant p99"]):
    points = " ".join(f"{x(row[0])},{y(row[3 + n])}" for row in rows)
    print(f'<path d="M{points}M515 {40 + 20 * n}h25" fill="none" stroke-width="2" '
          f'stroke="{["#0072b2", "#d55e00"][n // 2]}" stroke-dasharray="{4 * (n % 2)}"/>'
          f'<text x="546" y="{44 + 20 * n}">{name}</text>')
print("</svg>")
