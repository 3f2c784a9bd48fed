# SPDX-License-Identifier: Apache-2.0
"""A Django site whose view has a lock as its decorator, and writes with Django's connection."""

import counter
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import JsonResponse
from django.urls import path

settings.configure(
    ROOT_URLCONF=__name__,
    DEBUG_PROPAGATE_EXCEPTIONS=True,
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}},
)


@counter.shared_lock
def increment(request, number):
    return JsonResponse(counter.increment_under(counter.shared_lock, connection), safe=False)


def leftovers(request):
    return JsonResponse(counter.leftovers(), safe=False)


urlpatterns = [path("leftovers", leftovers), path("<int:number>", increment)]
app = get_wsgi_application()
