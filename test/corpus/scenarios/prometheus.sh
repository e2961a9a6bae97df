# Prometheus logs one of two errors, and exits with 2. After the restart, the container waits.
mkdir ran || exec sleep 3600
echo 'scrape_config: []' >field.yml
exec prometheus --config.file=$CAUSE.yml --storage.tsdb.path=/tmp/data --web.listen-address=127.0.0.1:9090
