# Django as the first process. At its start, an application reads a table that no migration created.
mkdir -p rates; touch rates/__init__.py
cat >settings.py <<EOF
SECRET_KEY = "test"
INSTALLED_APPS = ["rates"]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "/tmp/db"}}
EOF
cat >rates/models.py <<EOF
from django.db import models
class Rate(models.Model):
    value = models.FloatField()
EOF
cat >rates/apps.py <<EOF
from django.apps import AppConfig
def load_rates(model):
    return list(model.objects.all())
class Rates(AppConfig):
    name = "rates"
    def ready(self):
        self.rates = load_rates(self.get_model("Rate"))
EOF
exec python3 -m django runserver --noreload --settings=settings 127.0.0.1:8000
