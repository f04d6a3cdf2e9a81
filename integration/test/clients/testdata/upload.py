import sys

import httpx

for url in sys.argv[1:]:
    with httpx.Client(http2=True, verify="cert.pem", trust_env=False, timeout=30) as client, open("body", "rb") as body:
        print(client.post(url, content=body.read()).text)
