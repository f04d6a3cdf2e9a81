"""Prints all pages of a catalog, and its report."""
import sys

import requests

session = requests.Session()
url = sys.argv[1] + "/old"
while url:
    response = session.get(url)
    print(response.text, end="")
    url = response.links.get("next", {}).get("url")
print(session.get(sys.argv[1] + "/report").text, end="")
