#!/bin/sh
# frameworks.sh DIR [PATTERN]: makes the projects of TestFrameworks in DIR, unless they are there.
# Each has a new project and the packages for its build, since the test's machines reach no
# registry. It installs nothing on this machine.
set -eu
mkdir -p "$1"
dir=$(realpath "$1")
wanted=${2:-.}

# prepare NAME: what the function of that name leaves in its directory becomes DIR/NAME.
prepare() {
	if [ -e "$dir/$1" ] || ! echo "$1" | grep -qE "$wanted"; then return; fi
	rm -rf "$dir/$1.partial"
	mkdir -p "$dir/$1.partial/packages"
	(cd "$dir/$1.partial" && "$1")
	mv "$dir/$1.partial" "$dir/$1"
}

# The wheels are packed from conda-forge's modules, which are all plain Python.
django() {
	micromamba create -qy -p "$PWD/all" --override-channels -c conda-forge \
		python=3.11 django=5.2 gunicorn whitenoise dj-database-url psycopg
	all/bin/django-admin startproject shop
	mv shop project
	all/bin/python - <<'END'
import importlib.metadata, zipfile
for name in "django asgiref sqlparse gunicorn packaging whitenoise dj_database_url psycopg typing_extensions".split():
    module = importlib.metadata.distribution(name)
    with zipfile.ZipFile(f"packages/{name}-{module.version}-py3-none-any.whl", "w", strict_timestamps=False) as wheel:
        for file in module.files:
            if file.parts[0] != ".." and file.suffix != ".pyc" and file.locate().exists():
                wheel.write(file.locate(), str(file))
END
	rm -rf all
}

# The packages are npm's cache.
next() {
	export npm_config_cache="$PWD/packages" NEXT_TELEMETRY_DISABLED=1
	npx --yes create-next-app@16.4.3 project --yes --disable-git
	(cd project && npm ci) # it may ask for other metadata than the first installation
	rm -rf project/node_modules project/.next packages/_npx
}

prepare django
prepare next
