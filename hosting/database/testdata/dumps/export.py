"""Prints what phpMyAdmin or Adminer exports when a person submits its form unchanged."""

import sys
from html.parser import HTMLParser
from urllib.parse import urlencode
from urllib.request import HTTPCookieProcessor, ProxyHandler, build_opener

browser = build_opener(HTTPCookieProcessor(), ProxyHandler({}))


class Form(HTMLParser):
    """Collects the values that a browser would send, for each form of a page."""

    def __init__(self, url: str) -> None:
        super().__init__()
        self.forms: list[list[tuple[str, str]]] = [[]]
        self.select = ""
        self.feed(browser.open(url).read().decode())

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        a = dict(attrs)
        name, value, kind = a.get("name") or "", a.get("value") or "", a.get("type")
        unticked = kind in ("checkbox", "radio") and "checked" not in a
        if tag == "form":
            self.forms.append([])
        elif tag == "select":
            self.select = name
        elif tag == "option" and "selected" in a:
            self.forms[-1].append((self.select, value if "value" in a else "?"))
        elif tag == "input" and name and kind != "submit" and not unticked:
            self.forms[-1].append((name, value))

    def handle_data(self, data: str) -> None:
        fields = self.forms[-1]
        if fields and fields[-1][1] == "?":  # an option without a value sends its text
            fields[-1] = (fields[-1][0], data.strip())


def submit(page: str, target: str, field: str, typed: dict[str, str]) -> bytes:
    fields = next(f for f in Form(page).forms if field in dict(f))
    fields = [f for f in fields if f[0] not in typed] + list(typed.items())
    return bytes(browser.open(target, urlencode(fields).encode()).read())


def main(tool: str, url: str, where: str) -> bytes:
    if tool == "phpmyadmin":
        submit(url, url, "pma_username", {"pma_username": "web", "pma_password": "web"})
        return submit(f"{url}?route={where}", f"{url}?route=/export", "what", {})
    driver, server = where.split("=")
    login = {"driver": driver, "server": server, "username": "web", "password": "web", "db": "shop"}
    submit(url, url, "auth[username]", {f"auth[{k}]": v for k, v in login.items()})
    page = f"{url}?{where}&username=web&db=shop&dump=" + ("&ns=public" if driver == "pgsql" else "")
    return submit(page, page, "output", {})


sys.stdout.buffer.write(main(*sys.argv[1:]))
