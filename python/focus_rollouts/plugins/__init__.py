"""Plug-ins that let focus generate the rollouts inside the loops of TRL, verl, slime, miles and SkyRL.

Each module imports its trainer. `focus help training` says how to switch them on.
"""
