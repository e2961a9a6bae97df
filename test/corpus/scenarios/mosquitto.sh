# Mosquitto as the first process. Its stripped plugin reads the name of a client that has none.
printf '%s\n' 'listener 1883 127.0.0.1' 'plugin /opt/app/login.so' >broker.conf
publish="mosquitto_pub -h 127.0.0.1 -t a -m b"
(retry $publish -u sensor; $publish) &
exec mosquitto -c broker.conf
