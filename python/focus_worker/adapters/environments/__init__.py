"""Has one module for each convention of environments. base.py has their base class.

To add a convention, write its module here and give it a line in ADAPTERS of environments/loading.py.
games.py, resets.py, steps.py and tools.py have what several conventions share. textworld.py reads the scores of a
package that gymnasium.py plays.
"""
