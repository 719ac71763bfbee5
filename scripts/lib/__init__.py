"""What the Python scripts share. A script puts the folder above this one on `sys.path`, and imports from `lib`."""


class Failure(Exception):
    """A script cannot go on: a server has refused a request, or has not started."""
