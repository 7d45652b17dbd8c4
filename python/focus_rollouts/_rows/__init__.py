"""Computes from training sequences what trainers need: pictures, targets, masks and a teacher's numbers.

It may import `named`, `row` and `_protocol`. It opens no run and starts no job.
"""
