"""The measurements behind docs/evidence/performance.md and accuracy.md. Run them with scripts/measure-performance.py."""
