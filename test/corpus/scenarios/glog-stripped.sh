# The service of glog.sh, stripped.
exec tini -- /opt/app/stock-stripped $CAUSE
