# FastAPI under uvicorn as the first process. A setting of pydantic is missing at the import, or
# the hook for the start cannot open a file.
[ $CAUSE = settings ] || export DATABASE_URL=x
exec python3 /usr/bin/uvicorn --app-dir /in --host 127.0.0.1 api:app
