# The libraries of leaks.py and libraries.py; see TestPythonLeaks.
channels: [conda-forge]
dependencies: [python=3.12, beautifulsoup4, boto3, cachetools, flask, lxml, matplotlib-base, networkx, pandas,
  prometheus_client, sqlalchemy]
