# Completion of lockaudit for fish, printed by "lockaudit --dump=fish".
function __lockaudit_operands
    set -l words (commandline -opc)
    set -l skips 0
    for word in $words[2..]
        if test $skips = 1
            set skips 0
        else if contains -- $word --sink --store
            set skips 1
        else if not string match -q -- '-*' $word
            echo $word
        end
    end
end
function __lockaudit_is
    set -l words (__lockaudit_operands)
    set -l group $argv[2]
    set -l command "$words[1]"
    if contains -- "$command"; and set -q words[2]
        set command "$words[1] $words[2]"
    end
    test "$command" = "$argv[1]"
end
complete -c lockaudit -f
complete -c lockaudit -n "__lockaudit_is ''" -a check -d 'Check that no holds overlap and no token falls'
complete -c lockaudit -n "__lockaudit_is 'check'" -F
complete -c lockaudit -n "__lockaudit_is ''" -a export -d 'Print the audit trail as JSON lines, in order'
complete -c lockaudit -l sink -r -F -d 'Where the audit trail is: a path or sqlite:PATH, or clickhouse:URL'
complete -c lockaudit -l store -r -F -d 'The lock store to read, as for lockctl'
complete -c lockaudit -l json -d 'Print the result as one JSON object'
complete -c lockaudit -s h -l help -d 'Show this help and exit'
complete -c lockaudit -s V -l version -d 'Show the version and exit'
