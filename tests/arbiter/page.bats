#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# The page for people, in a real browser.
load arbiter

setup() {
    arbiter_setup
    command -v chromium >/dev/null || skip 'no chromium'
    http_start
    url=http://localhost:$port/
}
teardown() { arbiter_teardown; }

# browse: the page as it is after its scripts have run, and what the browser says.
browse() {
    HOME=$D timeout 100 chromium --headless --no-sandbox --disable-gpu \
        --user-data-dir="$D/browser" --enable-logging=stderr --virtual-time-budget=3000 \
        --dump-dom "$url" >"$D/dom" 2>"$D/console" 3>&-
    sed -n '/<header/,/<noscript/p' "$D/dom"
    lacks "$D/console" 'CONSOLE'
}
shows() { grep -F -- "$1" "$D/dom" >/dev/null || { echo "no \"$1\""; return 1; }; }

@test "the page shows who holds what, who waits, and what is stuck" {
    answers 201 POST /v1/locks/shop/prod/migrate \
        '{"ttl_ms":600000,"host":"web1","program":"migrate.py","note":"<b>ask Kim</b>"}'
    waits_for shop/prod/migrate 1 '"host":"web2"'
    # A holder that does not renew is stuck as soon as half of its lease has passed.
    answers 201 POST /v1/locks/shop/prod/gone '{"ttl_ms":30000,"host":"db9"}'
    within 30 half_gone
    browse
    shows 'ready'
    shows '2 held, 1 waiting, 1 stuck'
    shows '<span>shop/prod/</span>migrate'
    shows 'migrate.py'
    shows 'on web1'
    shows 'on web2'
    shows 'the first of 1 has waited'
    shows '<tr class="stuck">'
    shows 'No sign of life from the holder'
    # What a client says about itself is text.
    shows '&lt;b&gt;ask Kim&lt;/b&gt;'
}

half_gone() { ask GET /v1/locks/shop/prod/gone | grep -E '"remaining_ms":(1[0-4]|[0-9])[0-9]{3}[,}]'; }

@test "the page says that nothing is locked" {
    browse
    shows 'Nothing is locked.'
}
