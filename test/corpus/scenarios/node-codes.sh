# Node.js as the first process. System calls fail, and all errors have the class Error.
case $CAUSE in
invoice) echo 'require("fs").createReadStream("/tmp/none")' ;;
denied) touch secret; chmod 0 secret; echo 'require("fs").createWriteStream("secret")' ;;
port) echo 'for (const i of [1, 2]) require("net").createServer().listen(8000, "127.0.0.1")' ;;
socket) echo 'require("net").connect("/tmp/nodb")' ;;
esac >app.js
exec node app.js
