"""What all tests share."""

import os

# Every run of a test is simulated, and none enters the user's cache.
os.environ["LIGHTCONE_CACHE"] = "off"
