def app(environ, start_response):
    if environ["PATH_INFO"] == "/download":
        with open("download", "rb") as file:
            body = file.read()
    else:
        body = b"hello"
    start_response("200 OK", [("Content-Length", str(len(body)))])
    return [body]
