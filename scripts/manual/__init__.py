"""The generated parts of the manual. Write or check them with scripts/generate-manual.py."""
