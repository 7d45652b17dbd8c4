"""Computes from training sequences what trainers need: pictures, targets, masks and a teacher's numbers.

It may import `row`, `named` and `_protocol`. It opens no run and starts no job.
"""
