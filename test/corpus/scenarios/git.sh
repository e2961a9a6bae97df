# Git, which exports no names, as the first process. A pack is truncated between two requests.
git init -q --bare repo; cd repo || exit
id=$(seq 100000 | git hash-object -w --stdin)
echo "$id" | git pack-objects -q objects/pack/pack
mkfifo requests
(echo "$id"; retry grep -qx 100000 answers; chmod u+w objects/pack/*.pack; truncate -s 0 objects/pack/*.pack; echo "$id") >requests &
exec git cat-file --batch <requests >answers
