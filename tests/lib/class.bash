# SPDX-License-Identifier: Apache-2.0
# A helper that writes class files.

# declared LINE...: print a class file of these lines. It gets the default enforcement and
# quorum_loss at its end, unless the lines state them. The lines may be a mapping in braces.
declared() {
    local IFS=$'\n' field
    local text="$*"
    for field in 'enforcement: advisory' 'quorum_loss: closed'; do
        case $text in
        *"${field% *}"*) ;;
        '{}') text=$field ;;
        '{'*) text="${text%\}}, $field}" ;;
        *) text+=$'\n'$field ;;
        esac
    done
    printf '%s\n' "$text"
}
