"""The command `focus-gradients`, which compares search strategies by their gradients. Its modules are not for import."""
