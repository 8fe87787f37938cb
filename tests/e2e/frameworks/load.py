"""The loop of the Python applications. Those in Ruby and JavaScript print the same lines."""

import time


def run(request, after_request=lambda: None):
    while True:
        try:
            request()
            print("ok", flush=True)
        except Exception as error:
            print(type(error).__name__, str(error).partition("\n")[0], flush=True)
        after_request()
        time.sleep(0.25)
