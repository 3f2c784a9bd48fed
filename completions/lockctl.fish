# Completion of lockctl for fish, printed by "lockctl --dump=fish".
function __lockctl_operands
    set -l words (commandline -opc)
    set -l skips 0
    for word in $words[2..]
        if test $skips = 1
            set skips 0
        else if contains -- $word --store --cluster --since -n --count --since -c --count -c --count -d --every -s --sort --token --token --reason --session --key --digits --classes --classes --classes --why --above --above
            set skips 1
        else if not string match -q -- '-*' $word
            echo $word
        end
    end
end
function __lockctl_is
    set -l words (__lockctl_operands)
    set -l group $argv[2]
    set -l command "$words[1]"
    if contains -- "$command" class epoch cluster; and set -q words[2]
        set command "$words[1] $words[2]"
    end
    test "$command" = "$argv[1]"
end
complete -c lockctl -f
complete -c lockctl -n "__lockctl_is ''" -a ls -d 'List held keys, and how many jobs wait for each'
complete -c lockctl -n "__lockctl_is 'ls'" -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a show -d 'Show who holds a key, and why it is stuck'
complete -c lockctl -n "__lockctl_is 'show'" -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a held -d 'Check whether a job on this host holds a key'
complete -c lockctl -n "__lockctl_is 'held'" -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a queue -d 'List the waiting jobs, in order'
complete -c lockctl -n "__lockctl_is 'queue'" -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a jobs -d 'List each job with its last run, failures first'
complete -c lockctl -n "__lockctl_is 'jobs'" -l failed -d 'Show only jobs whose last run failed'
complete -c lockctl -n "__lockctl_is 'jobs'" -l since -x -d 'Count the runs of the last TIME; the default is 24h'
complete -c lockctl -n "__lockctl_is 'jobs'" -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a history -d 'Show past runs, and how each one ended'
complete -c lockctl -n "__lockctl_is 'history'" -l failed -d 'Show only runs that failed, were stopped, died or lost their lease'
complete -c lockctl -n "__lockctl_is 'history'" -s n -l count -x -d 'Show only the last N'
complete -c lockctl -n "__lockctl_is 'history'" -l since -x -d 'Show only those that were held in the last TIME, such as 12h or 7d'
complete -c lockctl -n "__lockctl_is 'history'" -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a watch -d 'Print each change as it happens, until ^C'
complete -c lockctl -n "__lockctl_is 'watch'" -s c -l count -x -d 'Exit after N changes'
complete -c lockctl -n "__lockctl_is 'watch'" -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a top -d 'Show what is held, and keep it up to date'
complete -c lockctl -n "__lockctl_is 'top'" -s 1 -l once -d 'Print the list once, as plain text'
complete -c lockctl -n "__lockctl_is 'top'" -s b -l batch -d 'Print the list repeatedly, as plain text'
complete -c lockctl -n "__lockctl_is 'top'" -s c -l count -x -d 'Exit after N lists'
complete -c lockctl -n "__lockctl_is 'top'" -s d -l every -x -d 'Refresh every TIME, from 100ms to 1h; the default is 1s'
complete -c lockctl -n "__lockctl_is 'top'" -s s -l sort -x -a 'key age waiting lease' -d 'Sort by key (the default), age (oldest first), waiting (longest queue first) or lease (next to expire first)'
complete -c lockctl -n "__lockctl_is 'top'" -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a shell -d 'Read commands from a prompt, with completion'
complete -c lockctl -n "__lockctl_is ''" -a release -d 'Release the one hold that has the given token'
complete -c lockctl -n "__lockctl_is 'release'" -l token -x -d 'The token of the hold, as printed by show'
complete -c lockctl -n "__lockctl_is 'release'" -s n -l dry-run -d 'Print what would happen, and change nothing'
complete -c lockctl -n "__lockctl_is 'release'" -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a force-release -d 'Ask to end a hold; another person must approve'
complete -c lockctl -n "__lockctl_is 'force-release'" -l token -x -d 'The token of the hold, as printed by show'
complete -c lockctl -n "__lockctl_is 'force-release'" -l reason -x -d 'The reason, for the approver and the history'
complete -c lockctl -n "__lockctl_is 'force-release'" -l session -x -d 'The session of the hold, if shared holds have the same token'
complete -c lockctl -n "__lockctl_is 'force-release'" -s n -l dry-run -d 'Print the request, and do not make it'
complete -c lockctl -n "__lockctl_is 'force-release'" -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a approve -d 'Approve the force-release of another person'
complete -c lockctl -n "__lockctl_is 'approve'" -l key -x -d 'The whole key, instead of typing it'
complete -c lockctl -n "__lockctl_is 'approve'" -l digits -x -d 'The last six digits of the token, instead of typing them'
complete -c lockctl -n "__lockctl_is 'approve'" -s n -l dry-run -d 'Print the request, and check that you could approve it'
complete -c lockctl -n "__lockctl_is ''" -a requests -d 'List the force-releases that wait for approval'
complete -c lockctl -n "__lockctl_is 'requests'" -s a -l all -d 'Also list those that were approved'
complete -c lockctl -n "__lockctl_is 'requests'" -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a config -d 'Show the settings, and where each comes from'
complete -c lockctl -n "__lockctl_is ''" -a login -d 'Log in at the arbiter\'s OpenID Connect provider'
complete -c lockctl -n "__lockctl_is ''" -a logout -d 'Forget the login, and revoke it at the provider'
complete -c lockctl -n "__lockctl_is ''" -a class -d 'More commands of this kind'
complete -c lockctl -n "__lockctl_is 'class'" -a ls -d 'List the lock classes'
complete -c lockctl -n "__lockctl_is 'class ls'" -l classes -r -F -d 'Read class files from DIR, for example to review new ones'
complete -c lockctl -n "__lockctl_is 'class'" -a lint -d 'Check class files, and print what each class costs'
complete -c lockctl -n "__lockctl_is 'class lint'" -l classes -r -F -d 'Read class files from DIR, for example to review new ones'
complete -c lockctl -n "__lockctl_is 'class lint'" -x -a '(lockctl complete classes (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is 'class'" -a show -d 'Show the rules of a class, and what it costs'
complete -c lockctl -n "__lockctl_is 'class show'" -l classes -r -F -d 'Read class files from DIR, for example to review new ones'
complete -c lockctl -n "__lockctl_is 'class show'" -x -a '(lockctl complete classes (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)'
complete -c lockctl -n "__lockctl_is ''" -a epoch -d 'More commands of this kind'
complete -c lockctl -n "__lockctl_is 'epoch'" -a show -d 'Show the epoch, and who advanced it, when and why'
complete -c lockctl -n "__lockctl_is 'epoch'" -a advance -d 'Start a new epoch, which ends all holds and waits'
complete -c lockctl -n "__lockctl_is 'epoch advance'" -l why -x -d 'The reason, which is stored with the epoch'
complete -c lockctl -n "__lockctl_is 'epoch advance'" -s n -l dry-run -d 'Print what would end and how long the command would wait, and change nothing'
complete -c lockctl -n "__lockctl_is 'epoch advance'" -s y -l yes -d 'Do not ask for confirmation'
complete -c lockctl -n "__lockctl_is 'epoch advance'" -l now -d 'Do not wait for leases to expire'
complete -c lockctl -n "__lockctl_is 'epoch advance'" -l above -x -d 'Choose an epoch above EPOCH, the highest that you know was used'
complete -c lockctl -n "__lockctl_is 'epoch advance'" -l unwitnessed -d 'Open a restored cluster although no arbiter remembers its last epoch'
complete -c lockctl -n "__lockctl_is ''" -a cluster -d 'More commands of this kind'
complete -c lockctl -n "__lockctl_is 'cluster'" -a status -d 'Show whether the etcd cluster has passed its checks'
complete -c lockctl -n "__lockctl_is 'cluster'" -a init -d 'Name an empty etcd cluster and start its first epoch'
complete -c lockctl -n "__lockctl_is 'cluster init'" -s n -l dry-run -d 'Print what would happen, and change nothing'
complete -c lockctl -n "__lockctl_is 'cluster init'" -s y -l yes -d 'Do not ask for the name again'
complete -c lockctl -n "__lockctl_is 'cluster init'" -l above -x -d 'Choose an epoch above EPOCH, the highest that you know was used'
complete -c lockctl -n "__lockctl_is 'cluster'" -a move -d 'Bring all clusters to the shard map of the arbiter'
complete -c lockctl -n "__lockctl_is 'cluster move'" -s n -l dry-run -d 'Print the maps and what must be drained, and change nothing'
complete -c lockctl -n "__lockctl_is 'cluster move'" -s y -l yes -d 'Do not ask for confirmation'
complete -c lockctl -n "__lockctl_is 'cluster move'" -l rebuilt -d 'Accept a new cluster under the name of a lost one'
complete -c lockctl -l store -r -F -d 'The store to use: a path or sqlite:PATH, or an arbiter at unix:PATH or https://HOST:PORT'
complete -c lockctl -l cluster -x -d 'Use only this cluster, of an arbiter that has several'
complete -c lockctl -l json -d 'Print one JSON document instead of text'
complete -c lockctl -s h -l help -d 'Show this help and exit'
complete -c lockctl -s V -l version -d 'Show the version and exit'
