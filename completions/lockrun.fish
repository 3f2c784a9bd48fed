# Completion of lockrun for fish, printed by "lockrun --dump=fish".
function __lockrun_operands
    set -l words (commandline -opc)
    set -l skips 0
    for word in $words[2..]
        if test $skips = 1
            set skips 0
        else if contains -- $word -w --wait --timeout --slots -E --conflict-exit-code --jitter --nested --key --class --ttl --hold-min --note --store -c --command --max-run --grace --leftover --on-busy --on-doubt --on-lost --on-failure --log --json-fd --explain
            set skips 1
        else if not string match -q -- '-*' $word
            echo $word
        end
    end
end
complete -c lockrun -x -a '(__fish_complete_subcommand -- -w --wait --timeout --slots -E --conflict-exit-code --jitter --nested --key --class --ttl --hold-min --note --store -c --command --max-run --grace --leftover --on-busy --on-doubt --on-lost --on-failure --log --json-fd --explain)'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -s n -l nonblock -l nb -l nonblocking -d 'Do not wait: if somebody else holds the lock, exit with 75'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -s w -l wait -l timeout -x -d 'Wait for the lock, but no longer than TIME: 90, 500ms, 1h30m, or forever, which is as long as the class allows (batch: 24h)'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l watch -d 'Wait as with -w forever, and print who holds the lock: at the start, when that changes, and every minute'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -s s -l shared -d 'Share the lock with others that use -s'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -s x -s e -l exclusive -d 'Hold the lock alone'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l slots -x -d 'Let up to N jobs, 1 to 256, run at a time (a semaphore)'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l one-per-host -d 'With slots: take none while another job on this host has one'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -s E -l conflict-exit-code -x -d 'Exit with CODE, 0 to 255, instead of 75 if the lock is taken'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l skip -d 'If the lock is taken, print nothing and exit with 0, or with the CODE of -E'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l cluster-cron -d 'For a crontab line that all hosts have: each time, only one of them runs the job'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l jitter -x -d 'First sleep for a random time up to TIME (at most 1d), so that jobs scheduled for the same minute do not all start in the same second'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l nested -x -a 'refuse join' -d 'What to do if the lock is held by the lockrun that runs this command: refuse (the default) exits with 64; join runs the command under the lock that is already held'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l key -x -a '(lockctl complete keys (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)' -d 'The name of the lock: NAME, which is short for local/default/NAME, or a whole key such as jobs/nightly'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l class -x -a '(lockctl complete classes (string replace -r -- "^-[^=]*=" "" (commandline -ct)) 2>/dev/null)' -d 'The class of lock, whose rules apply'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l ttl -x -d 'How long the lease is valid without renewal, that is, how long a lockrun that hangs can block others'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l hold-min -x -d 'Keep the lock taken until TIME, 1s to 24h, has passed since the job got it, even if the job ends sooner or is killed, so that it cannot run again too soon'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l note -x -d 'A note of at most 200 bytes, shown to others who find the lock taken'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l store -r -F -d 'Where locks are kept: PATH or sqlite:PATH, or an arbiter at unix:PATH or https://HOST:PORT'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -s c -l command -x -a '(__fish_complete_command)' -d 'Run LINE with the shell (SHELL, or /bin/sh) instead of a command'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l max-run -x -d 'Stop the job when it has run for TIME: SIGTERM, then SIGKILL after the grace period'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l grace -x -d 'Time between SIGTERM and SIGKILL when the job has to end'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l leftover -x -a 'wait kill leave' -d 'What to do if the command exits but processes that it started are still running: wait (the default) keeps the lock until they have exited; kill ends them; leave releases the lock and lets them run'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l restart -d 'When the job has ended, or the lock was lost or unavailable, pause and queue again, until lockrun gets SIGTERM or SIGINT'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l on-busy -x -a '(__fish_complete_command)' -d 'Run LINE with /bin/sh if the lock is taken'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l on-doubt -x -a '(__fish_complete_command)' -d 'Run LINE if the lease could not be renewed'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l on-lost -x -a '(__fish_complete_command)' -d 'Run LINE after the job was stopped because the lease was lost or --max-run was reached'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l on-failure -x -a '(__fish_complete_command)' -d 'Run LINE if the job failed, was stopped or could not be started'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l output-on-failure -d 'Hold back the output of the job, and print it on standard error only if the job fails'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l output-always -d 'Do not hold back the output, whatever holdfast.yaml says'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l log -x -a 'none journal syslog' -d 'Log one line for a run that was refused, failed, was stopped or lost its lease: to journal, syslog, or none (the default)'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l json -d 'Print events as JSON, one object per line, on standard error, instead of messages'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l json-fd -x -d 'Write these events to descriptor N, which the job does not inherit'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l verbose -d 'Report each step on standard error'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l dry-run -d 'Print what would be done and who holds the lock, and change nothing'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -l explain -x -d 'Explain the exit status CODE'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -s h -l help -d 'Show this help and exit'
complete -c lockrun -n "test -z (__lockrun_operands)[1]" -s V -l version -d 'Show the version and exit'
