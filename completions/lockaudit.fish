# Completion of lockaudit for fish, printed by "lockaudit --dump=fish".
function __lockaudit_operands
    set -l words (commandline -opc)
    set -l skips 0
    for word in $words[2..]
        if test $skips = 1
            set skips 0
        else if contains -- $word --sink --store --cluster --metrics --name --at --since --until --mark --since --head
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
complete -c lockaudit -n "__lockaudit_is ''" -a tail -d 'Copy every change of the store into a sink'
complete -c lockaudit -n "__lockaudit_is 'tail'" -l once -d 'Copy what the store has now, then exit'
complete -c lockaudit -n "__lockaudit_is 'tail'" -l metrics -r -F -d 'Keep metrics in FILE, for the textfile collector of the Prometheus node exporter'
complete -c lockaudit -n "__lockaudit_is 'tail'" -l name -x -d 'The name of the bookmark that compaction waits for, instead of "default"'
complete -c lockaudit -n "__lockaudit_is 'tail'" -l forget -d 'Remove the bookmark and exit, when a sink is no longer used'
complete -c lockaudit -n "__lockaudit_is ''" -a who -d 'Tell who held a key at some time'
complete -c lockaudit -n "__lockaudit_is 'who'" -l at -x -d 'When, such as "yesterday 02:13", "90m ago" or 2026-06-01T02:13:00Z'
complete -c lockaudit -n "__lockaudit_is ''" -a timeline -d 'Draw who held keys and who waited for them'
complete -c lockaudit -n "__lockaudit_is 'timeline'" -l since -x -d 'Begin at TIME, such as "yesterday 02:00" or "7d ago"'
complete -c lockaudit -n "__lockaudit_is 'timeline'" -l until -x -d 'End at TIME'
complete -c lockaudit -n "__lockaudit_is 'timeline'" -l mark -x -d 'Also show an event that the store does not know, such as a refused write'
complete -c lockaudit -n "__lockaudit_is 'timeline'" -l svg -d 'Print an SVG picture instead of text'
complete -c lockaudit -n "__lockaudit_is ''" -a check -d 'Check that no holds overlap and no token falls'
complete -c lockaudit -n "__lockaudit_is 'check'" -F
complete -c lockaudit -n "__lockaudit_is ''" -a export -d 'Print the audit trail as JSON lines, in order'
complete -c lockaudit -n "__lockaudit_is 'export'" -l since -x -d 'Leave out the rows before TIME'
complete -c lockaudit -n "__lockaudit_is ''" -a archive -d 'Add the new rows of the audit trail to an archive'
complete -c lockaudit -n "__lockaudit_is 'archive'" -F
complete -c lockaudit -n "__lockaudit_is ''" -a verify -d 'Check every byte of an archive'
complete -c lockaudit -n "__lockaudit_is 'verify'" -l head -x -d 'The head that an earlier run has printed'
complete -c lockaudit -n "__lockaudit_is 'verify'" -F
complete -c lockaudit -n "__lockaudit_is ''" -a import -d 'Copy an archive into the audit trail'
complete -c lockaudit -n "__lockaudit_is 'import'" -F
complete -c lockaudit -l sink -r -F -d 'Where the audit trail is: a path or sqlite:PATH, clickhouse:URL, archive:FOLDER or s3://BUCKET/PREFIX'
complete -c lockaudit -l store -r -F -d 'The lock store to read, as for lockctl'
complete -c lockaudit -l cluster -x -d 'Read only this cluster, of an arbiter that has several'
complete -c lockaudit -l json -d 'Print the result as one JSON object'
complete -c lockaudit -s h -l help -d 'Show this help and exit'
complete -c lockaudit -s V -l version -d 'Show the version and exit'
