# What a reader needs to learn about each crash. All labels are model-labelled. They come from the
# scenario and from its stack, and were written before the rules that they test.
#
# An error is named if the first line about the crash matches "says", and does not match "not".
errors:
  bad pointer: {says: '(?i)SIGSEGV|null pointer|invalid memory access|address not mapped', not: '(?i)sent by|SIGABRT|stack overflow'}
  abort: {says: '(?i)SIGABRT|^abort', not: '(?i)SIGSEGV|memory access'}
  assertion: {says: '(?i)assertion', not: '(?i)SIGSEGV|memory access'}
  panic: {says: '(?i)\bpanic\b', not: '(?i)SIGSEGV|memory access'}
  failed check: {says: '(?i)bug condition|SIGSEGV|null pointer'}
  watchdog: {says: '(?i)watchdog|stuck|SIGABRT|^abort'}
  out of memory: {says: '(?i)out ?of ?memory|heap is full', not: '(?i)SIGSEGV'}
  failed allocation: {says: '(?i)out of memory|unable to realloc|allocation of .* failed', not: '(?i)SIGSEGV'}
  null call: {says: '(?i)null pointer'}
  stack overflow: {says: '(?i)stack overflow'}
  exception: {says: '(?i)exception|KeyError|ParserError', not: '(?i)SIGSEGV|memory access'}
  null reference: {says: '(?i)NullReference|null ?pointer'}
  truncated file: {says: '(?i)(SIGBUS|truncated|nonexistent physical address).*(/tmp/big|snap/db|db-shm)'}
  fault of Go: {says: '(?i)SIGBUS|fault|invalid memory'}
  sent SIGSEGV: {says: '(?i)SIGSEGV.*sent by|sent.* SIGSEGV', not: '(?i)tkill'}
  sent SIGABRT: {says: '(?i)SIGABRT.*sent by|sent.* SIGABRT', not: '(?i)tkill'}
  missing table: {says: OperationalError}
  invalid route: {says: 'Mustermann::(Parse|Compile)Error'}
  late hook: {says: FastifyError|FST_ERR_INSTANCE_ALREADY_LISTENING}
  used port: {says: BindException|EADDRINUSE}
  truncated pack: {says: '(?i)(SIGBUS|truncated).*pack'}
  failed CHECK: {says: '(?i)failed check'}
  invalid free: {says: '(?i)invalid free|damaged heap'}
  invalid setting: {says: ValidationError}
  invalid argument: {says: IllegalArgumentException}
  no database: {says: OperationalError}
  undefined value: {says: TypeError}
  missing file: {says: ENOENT|FileNotFoundError|file not found}
  missing module: {says: ModuleNotFoundError}
  invalid configuration: {says: invalid configuration}
  invalid number: {says: NumberFormatException}
  denied access: {says: EACCES}

# Each scenario is a script in scenarios, which crashes its program in the way that $CAUSE names.
# "function" is a pattern for the right function. It is absent if that function has no name in the
# program. "not" is a pattern for functions that must not be blamed.
#
# The name of a scenario begins with its program, up to the first hyphen. Causes of a program with
# the same name are the same bug. Each cause is one group: it shares it with no other bug of the
# program, and all its crashes are in it.
scenarios:
- name: python-numpy
  causes:
  - {name: window, error: bad pointer, function: 'window \(app.py'}
  - {name: name, error: bad pointer, function: 'name \(app.py'}
- name: python-faulthandler
  causes:
  - {name: window, error: bad pointer, function: 'window \(app.py'}
  - {name: name, error: bad pointer, function: 'name \(app.py'}
  - {name: abort, error: abort, function: 'abort \(app.py'}
- name: java-tini
  causes:
  - {name: write, error: bad pointer, function: App.write}
  - {name: release, error: bad pointer, function: App.release}
  - {name: heap, error: out of memory, function: App.heap}
- name: node-sh
  causes:
  - {name: heap, error: out of memory, function: '(heap|remember) \(app.js'}
  - {name: abort, error: abort, function: 'abort \(app.js'}
- name: memcached
  causes:
  - {name: SEGV, error: sent SIGSEGV, function: epoll_wait|event_base_loop}
  - {name: ABRT, error: sent SIGABRT, function: epoll_wait|event_base_loop}
- name: redis-pid1
  causes:
  - {name: segfault, error: bad pointer, function: debugCommand}
  - {name: panic, error: panic, function: debugCommand}
  - {name: assert, error: assertion, function: debugCommand}
- name: valkey-tini
  causes:
  - {name: segfault, error: bad pointer, function: debugCommand}
  - {name: panic, error: panic, function: debugCommand}
  - {name: assert, error: assertion, function: debugCommand}
  - {name: oom, error: out of memory, function: debugCommand}
- name: nginx-root
  root: true
  causes: # the functions of LuaJIT have no names
  - {name: a, error: bad pointer, function: ngx_http_lua_run_thread}
  - {name: b, error: bad pointer, function: ngx_http_lua_run_thread}
- name: php-fpm-user
  causes: # any function of the cycle is right, but not one that only uses the last bytes
  - {name: a, error: stack overflow, function: zend_call_function|execute_ex}
  - {name: b, error: stack overflow, function: 'zend_std_cast_object_tostring|zval_get_string_func|zend_call_(known_)?function|execute_ex'}
- name: perl
  small: true
  causes:
  - {name: pointer, error: bad pointer, function: Perl_newSVpv|Perl_unpackstring}
  - {name: nested, error: stack overflow, function: Perl_pp_sort|Perl_sortsv_flags}
- name: etcd-crash
  causes:
  - {name: truncate, error: truncated file, function: bbolt}
  - {name: ABRT, error: sent SIGABRT}
- name: jq-pid1
  small: true
  causes: # the two callers with the bugs have no names
  - {name: strftime, error: assertion, function: jv_string_value}
  - {name: strflocaltime, error: assertion, function: jv_string_value}
- name: dotnet
  causes:
  - {name: "null", error: null reference, function: App.Price}
  - {name: throw, error: exception, function: App.Connect}
  - {name: recursion, error: stack overflow, function: App.Walk}
- name: haproxy
  causes:
  - {name: panic, error: abort}
  - {name: loop, error: watchdog}
  - {name: bug, error: failed check}
- name: etcd-debian
  causes:
  - {name: truncate, error: truncated file}
  - {name: ABRT, error: sent SIGABRT}
- name: traefik-tini
  causes: # both have the same stack, but not the same first signal
  - {name: SEGV, error: sent SIGSEGV}
  - {name: ABRT, error: sent SIGABRT}
- name: ripgrep
  causes:
  - {name: truncate, error: truncated file}

# The rules were written without these programs. Their labels come from the stacks of gdb.
- name: ruby
  causes:
  - {name: read, error: bad pointer, function: 'rb_str_new_cstr|read \(app.rb'}
  - {name: write, error: bad pointer}
  - {name: settings, error: exception, function: settings}
- name: postgres
  causes: # the function that opens the control file has no name
  - {name: control, error: panic, function: CreateCheckPoint}
  - {name: function, error: bad pointer, function: toast_raw_datum_size|textlen}
- name: sqlite
  small: true
  causes:
  - {name: index, error: truncated file, function: sqlite3WalBeginReadTransaction}
  - {name: tokenizer, error: bad pointer, function: sqlite3Fts3InitTokenizer}
- name: bash
  causes:
  - {name: eval, error: stack overflow, function: evalstring|parse_and_execute|execute_command_internal}
  - {name: source, error: stack overflow, function: source_file|source_builtin|parse_and_execute|execute_command_internal}
- name: tcl
  causes:
  - {name: memory, error: failed allocation, function: Tcl_Realloc|Tcl_AppendObjToObj}
  - {name: recursion, error: stack overflow, function: TclNRRunCallbacks}
- name: cmake
  causes:
  - {name: exception, error: exception}
  - {name: recursion, error: stack overflow}
- name: xsltproc
  causes:
  - {name: call, error: stack overflow, function: xsltCallTemplate}
  - {name: apply, error: stack overflow, function: xsltApplyTemplates|xsltProcessOneNode}
- name: erlang
  causes:
  - {name: halt, error: abort, function: halt_2}
- name: bat
  causes:
  - {name: memory, error: failed allocation}
- name: guile
  causes:
  - {name: string, error: bad pointer, function: scm_from_stringn}
  - {name: call, error: null call, function: ffi_call}
- name: gdb
  causes:
  - {name: recursion, error: stack overflow}
- name: gawk
  causes:
  - {name: pattern, error: stack overflow}

# These containers end without a core.
- name: etcd-pid1
  causes:
  - {name: truncate, error: fault of Go, function: bbolt}
- name: java-pid1
  restarts: true
  causes:
  - {name: write, error: bad pointer, function: App.write}
  - {name: heap, error: out of memory}
- name: python-exit
  memory: 64Mi
  causes:
  - {name: lookup, error: exception, function: 'lookup \(app.py'}
  - {name: grow, error: out of memory}

# Rule 3 was written without these programs, and their labels before their first run on a node.
- name: django
  causes:
  - {name: table, error: missing table, function: load_rates}
- name: tornado
  causes:
  - {name: header, error: bad pointer, function: parse_limit}
- name: sinatra
  causes:
  - {name: route, error: invalid route, function: add_catalog}
- name: fastify
  causes:
  - {name: hook, error: late hook, function: enableAudit}
- name: jetty
  causes:
  - {name: port, error: used port, function: Site.openAdminPort}
- name: chi
  causes:
  - {name: middleware, error: panic, function: main.addTracing}
- name: make
  causes: # any function of the cycle is right
  - {name: recursion, error: stack overflow, function: variable_expand|handle_function|recursively_expand}
- name: git
  causes:
  - {name: truncate, error: truncated pack}
- name: mosquitto
  causes:
  - {name: anonymous, error: bad pointer, function: check_user}
- name: lua
  causes: # the caller that passes the null pointer has no name
  - {name: wrapper, error: bad pointer, function: lua_checkstack}

# A worker dies without a core.
- name: gunicorn-timeout
  causes:
  - {name: slow, error: watchdog, function: 'slow \(web.py'}
- name: php-fpm-root
  root: true
  causes:
  - {name: a, error: stack overflow, function: zend_call_function|execute_ex}
- name: haproxy-root
  root: true
  restarts: true
  causes:
  - {name: panic, error: abort}

# Rule 2 gave wrong answers for these programs, and rule 3 was written with them.
- name: glog
  causes:
  - {name: reserve, error: failed CHECK, function: 'Stock::Reserve'}
  - {name: release, error: invalid free, function: 'Stock::Release'}
- name: glog-stripped
  causes:
  - {name: reserve, error: failed CHECK, not: 'in (google|std)::'}
  - {name: release, error: invalid free, not: 'in (google|std|tcmalloc)::'}
- name: uvicorn
  causes:
  - {name: settings, error: invalid setting, function: load_settings}
  - {name: startup, error: missing file, function: load_model}
- name: gunicorn-boot
  causes:
  - {name: import, error: missing module, function: 'boot.py:2'}
- name: prometheus
  restarts: true
  causes:
  - {name: field, error: invalid configuration}
  - {name: missing, error: missing file}
- name: java-beans
  causes:
  - {name: pool, error: invalid number, function: readSize}
  - {name: logged, error: null reference, function: readHost}
- name: node-express
  causes:
  - {name: cart, error: undefined value, function: showCart}
  - {name: invoice, error: missing file}
- name: node-codes
  causes:
  - {name: invoice, error: missing file}
  - {name: denied, error: denied access}
  - {name: port, error: used port}
  - {name: socket, error: missing file}
- name: node-pid1
  causes:
  - {name: heap, error: out of memory, not: in uv_}
- name: java-spring
  causes:
  - {name: checkout, error: invalid argument, function: Probe.checkout}
  - {name: login, error: invalid argument, function: Probe.login}
- name: python-psycopg
  causes:
  - {name: orders, error: no database, function: orders}
  - {name: users, error: no database, function: users}
- name: traefik-pid1
  causes:
  - {name: SEGV, error: sent SIGSEGV, not: Wait}
- name: varnish
  causes: # the function of the module vtc has no name
  - {name: panic, error: panic, not: in VAS_Fail}
  - {name: header, error: bad pointer, function: VGC_function_vcl_recv}
