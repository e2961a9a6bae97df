#!/usr/bin/env bash
# Serves S3 with a new Ceph cluster in memory, until the script is killed. It runs in a directory of
# download.sh, and does not change it:
#
#   serve.sh ADDRESS USER:SECRET...
#
# The access key of a user is its name. The address responds when all users exist. The script needs
# root, and uses fixed ports of 127.0.0.1 without authentication, so give it a network namespace.
set -euo pipefail
if [ $$ != 1 ]; then exec unshare --mount --uts --pid --kill-child "$0" "$@"; fi
address=$1
cd "$(dirname "${BASH_SOURCE[0]}")/root"

hostname localhost
for dir in dev etc proc tmp var; do
  mkdir -p $dir
  mount -t tmpfs $dir $dir
done
mount -t proc proc proc
cp -a /dev/{null,random,urandom,zero} dev
mkdir -p etc/ceph var/{run,log}/ceph var/lib/ceph/{mon/ceph-a,osd/ceph-0}
echo '127.0.0.1 localhost' >etc/hosts
echo 'hosts: files' >etc/nsswitch.conf
cluster=$(</proc/sys/kernel/random/uuid) disk=$(</proc/sys/kernel/random/uuid)
cat >etc/ceph/ceph.conf <<END
[global]
fsid = $cluster
mon host = v2:127.0.0.1:3300
public addr = 127.0.0.1
cluster addr = 127.0.0.1
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
mon allow pool size one = true
osd pool default size = 1
osd pool default pg num = 2
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0
osd objectstore = memstore
memstore device bytes = 3000000000
osd op queue = wpq
osd heartbeat grace = 600
rgw frontends = beast endpoint=$address
rgw thread pool size = 16
END

chroot . monmaptool --create --addv a '[v2:127.0.0.1:3300]' --fsid "$cluster" /tmp/monmap
chroot . ceph-mon --mkfs --id a --monmap /tmp/monmap
chroot . ceph-mon --id a -f &
chroot . ceph osd new "$disk"
chroot . ceph-osd --mkfs --id 0 --osd-uuid "$disk"
chroot . ceph-osd --id 0 -f &
for user in "${@:2}"; do
  name=${user%%:*}
  chroot . radosgw-admin user create --uid="$name" --display-name="$name" --access-key="$name" --secret-key="${user#*:}"
done
chroot . radosgw --name client.rgw -f
