# Completion of arbiter for fish, printed by "arbiter --dump=fish".
function __arbiter_operands
    set -l words (commandline -opc)
    set -l skips 0
    for word in $words[2..]
        if test $skips = 1
            set skips 0
        else if contains -- $word --config --store --listen --address --classes --proxies --tls-certificate --tls-key --tls-client-ca --etcd-prefix --etcd-state --etcd-ca --etcd-certificate --etcd-key --etcd-user --etcd-password-file --etcd-quota --etcd-history --connections --operations
            set skips 1
        else if not string match -q -- '-*' $word
            echo $word
        end
    end
end
complete -c arbiter -f
complete -c arbiter -l config -r -F -d 'Read the settings from FILE instead of /etc/holdfast/arbiter.yaml'
complete -c arbiter -l check -d 'Read the settings, all class files and the certificates, say what is wrong with them or "ok", and exit'
complete -c arbiter -l store -x -d 'Where the locks are recorded: sqlite:PATH, a database that belongs to this arbiter alone, or etcd:URL,URL,..., the members of an etcd cluster, which several arbiters can share'
complete -c arbiter -l listen -x -d 'Where to listen: unix:PATH, https:IP:PORT, or http:IP:PORT on a loopback address'
complete -c arbiter -l address -x -d 'The address at which other hosts reach the arbiter'
complete -c arbiter -l classes -r -F -d 'The class files, instead of those in /etc/holdfast/classes.d'
complete -c arbiter -l proxies -x -d 'Proxies that may forward the certificates of their clients, by the names in their own certificates: cert:NAME or spiffe://ID'
complete -c arbiter -s v -l verbose -d 'Log each request with its outcome'
complete -c arbiter -l tls-certificate -r -F -d 'For https: the certificate of this arbiter and its issuers (PEM)'
complete -c arbiter -l tls-key -r -F -d 'For https: the private key of the certificate (PEM)'
complete -c arbiter -l tls-client-ca -r -F -d 'For https: who signs the certificates of clients (PEM)'
complete -c arbiter -l etcd-prefix -x -d 'All keys of the store begin with PREFIX/, by default /holdfast/'
complete -c arbiter -l etcd-state -r -F -d 'Where the arbiter remembers what it has seen of the cluster, to notice lost data after its own restart'
complete -c arbiter -l etcd-ca -r -F -d 'Who signs the certificates of the cluster (PEM); by default the system\'s list counts'
complete -c arbiter -l etcd-certificate -r -F -d 'The certificate that the arbiter shows to the cluster (PEM)'
complete -c arbiter -l etcd-key -r -F -d 'The private key of that certificate (PEM)'
complete -c arbiter -l etcd-user -x -d 'The user of the arbiter, if the cluster asks for a user and a password'
complete -c arbiter -l etcd-password-file -r -F -d 'A file whose first line is the password of that user'
complete -c arbiter -l etcd-quota -x -d 'The --quota-backend-bytes of the cluster in MiB, by default 2048'
complete -c arbiter -l etcd-history -x -d 'Compaction waits for an audit trail until etcd holds this much, by default 64, or half of its quota'
complete -c arbiter -l allow-unsafe-etcd -d 'Use versions of etcd that can grant a lock twice, for a trial'
complete -c arbiter -l connections -x -d 'Clients that may be connected at once, by default 16000'
complete -c arbiter -l operations -x -d 'Requests that may be in progress at once, by default 100000, including clients that wait for a key'
complete -c arbiter -s h -l help -d 'Show this help and exit'
complete -c arbiter -s V -l version -d 'Show the version and exit'
