"""One test for each way in which a test of SymPy can end."""

from sympy.testing.pytest import XFAIL, skip


def test_passes():
    pass


def test_fails():
    assert 1 + 1 == 3


def test_error():
    raise RuntimeError("no solution")


def test_same_name():
    raise RuntimeError("a test of this name passes in a later file")


def test_prints_ok_and_fails():
    print("ok")
    assert 1 + 1 == 3


def test_skipped():
    skip("not here")


@XFAIL
def test_xfail():
    assert 1 + 1 == 3


@XFAIL
def test_xpass():
    pass


def test_last_of_a_file_that_fails():
    pass
