# SPDX-License-Identifier: Apache-2.0
"""A plain WSGI application."""

import json

import counter


def app(environ, start_response):
    name = environ["PATH_INFO"][1:]
    if name == "leftovers":
        result = counter.leftovers()
    else:
        result = counter.increment(int(name))
    start_response("200 OK", [])
    return [json.dumps(result).encode()]
