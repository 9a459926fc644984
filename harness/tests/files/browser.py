"""Uses the pages of `depbench report --serve` at the address given, with the runs that browser.rs wrote."""

import sys

from selenium.webdriver import ActionChains, Chrome, ChromeOptions, Keys
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.support.wait import WebDriverWait

HOME = f"http://{sys.argv[1]}/"
ODD_NAME = "<b> ä & 5%+"


def one(selector):
    return browser.find_element("css selector", selector)


def shown(selector):
    return [element.text for element in browser.find_elements("css selector", selector) if element.is_displayed()]


def expect(look, wanted):
    WebDriverWait(browser, 60, 0.05).until(lambda _: look() == wanted, f"expected {wanted!r}, found {look()!r}")


def follow(element):
    before = browser.current_url
    element.click()
    expect(lambda: browser.current_url != before and browser.execute_script("return document.readyState"), "complete")


def screen(width, media="screen", scheme="light"):
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", dict(width=width, height=900, deviceScaleFactor=1, mobile=False))
    browser.execute_cdp_cmd("Emulation.setEmulatedMedia", dict(media=media, features=[dict(name="prefers-color-scheme", value=scheme)]))


def fits_every_screen():
    too_wide = "return [...document.querySelectorAll('html, .scroll')].filter((one) => one.scrollWidth > one.clientWidth).length"
    for width in 360, 390, 1280, 1920:
        screen(width)
        expect(lambda: browser.execute_script(too_wide), 0)


def list_of_runs():
    browser.get(HOME)
    fits_every_screen()
    expect(lambda: shown("tbody a"), ["r3", ODD_NAME, "r1"])
    one("[type=search]").send_keys("PASS etcd")
    expect(lambda: shown("tbody a"), [ODD_NAME])
    follow(one("tr:not([hidden]) a"))


def first_screen():
    assert "the throughput of etcd fell" in one(".harmful #headline").text
    chart = one(".opening svg").rect
    assert chart["y"] + chart["height"] < 900 and chart["y"] < one("#numbers").location["y"]


def logs_of_a_moment():
    def logged():
        return [line.split(" ", 1)[1] for line in shown(".opening .journal li") if "-etcd" in line]

    axis = one(".opening rect.time")
    tenth = int(browser.execute_script("return arguments[0].getBoundingClientRect().width", axis) / 10)
    ActionChains(browser).move_to_element_with_offset(axis, tenth, 0).click_and_hold().move_by_offset(-2 * tenth, 0).release().perform()
    expect(logged, [f"{node}-etcd <img src=x onerror=alert(1)>" for node in ("s1", "s2")])
    one(".opening [aria-label='To second']").send_keys(Keys.HOME, "9")
    expect(lambda: logged()[2:], ["s1-etcd late", "s2-etcd late"])


def table():
    phases = lambda: shown("#numbers td:nth-child(2)")
    # About 600 and 1,200 a second, which as text would be in the other order.
    one("#numbers th:nth-child(3) button").click()
    expect(phases, ["fault", "baseline"])
    browser.switch_to.active_element.send_keys(Keys.ENTER)
    expect(phases, ["baseline", "fault"])
    one("[type=search]").send_keys("fault", Keys.TAB)
    expect(phases, ["fault"])
    expect(lambda: (one("output").text, browser.switch_to.active_element.text), ("1 of 2 rows", "cell"))


def values():
    tip = lambda: one("#tip").text.split(":")[0]
    browser.execute_script("arguments[0].scrollIntoView({block: 'center'}); arguments[0].focus()", one(".figures svg"))
    ActionChains(browser).move_to_element(one(".figures [data-value]")).perform()
    expect(tip, "etcd, baseline")
    for key, text in (Keys.ARROW_RIGHT, "etcd, fault"), (Keys.ARROW_LEFT, "etcd, baseline"), (Keys.ESCAPE, ""):
        ActionChains(browser).send_keys(key).perform()
        expect(tip, text)
    statuses = "return Promise.all([...document.querySelector('.files').children].map(async (link) => (await fetch(link)).status))"
    assert browser.execute_script(statuses) == [200] * 4


def dark_and_print():
    look = lambda: (one(".f-paper").value_of_css_property("fill"), one(".tools").is_displayed())
    screen(1280, scheme="dark")
    expect(look, ("rgb(27, 29, 32)", True))
    screen(1280, media="print", scheme="dark")
    expect(look, ("rgb(255, 255, 255)", False))
    assert browser.print_page().startswith("JVBER"), "no PDF"


def compare(other):
    browser.get(HOME)
    one("[name=a][value=r1]").click()
    one(f"[name=b][value='{other}']").click()
    follow(one("form button"))
    fits_every_screen()


options = ChromeOptions()
for argument in "headless", "no-sandbox", "disable-dev-shm-usage", "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1":
    options.add_argument(f"--{argument}")
options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
with Chrome(service=Service("/usr/bin/chromedriver"), options=options) as browser:
    list_of_runs()
    first_screen()
    logs_of_a_moment()
    table()
    values()
    dark_and_print()
    fits_every_screen()
    compare(ODD_NAME)
    assert one("#verdict").text.startswith("Verdict: fail")
    compare("r3")
    assert shown("li") == ["workload.clients was 64, is 32"]
    follow(one("a"))
    assert one("#verdict").text.startswith("Verdict: fail")
    console = browser.get_log("browser")
    assert not console, console
