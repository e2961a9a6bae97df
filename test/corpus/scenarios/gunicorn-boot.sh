# The workers of gunicorn import a module that is not installed. The master then ends too.
printf 'import os\nimport billing_plugin\n' >boot.py
exec gunicorn -b unix:/tmp/s -w 4 boot:app
