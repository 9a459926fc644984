"""The measurements behind docs/evidence/performance.md. Run them with scripts/measure-performance.py."""
